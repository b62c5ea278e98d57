package io.kaiku.discovery.pex.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.pex.core.PeerExchange.Event;
import io.kaiku.discovery.pex.core.PeerExchange.Neighbour;
import io.kaiku.discovery.pex.core.PeerExchange.Timer;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.record.PeerRecord;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class SplitDetectorTest {
  private static final PeerId WITNESS = PexTestPeer.number(1).id();

  private final Map<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private final List<Event> reports = new ArrayList<>();
  private final List<PeerId> dials = new ArrayList<>();
  private final List<PeerId> asked = new ArrayList<>();
  private SplitDetector detector = detector("eu");
  private long nowMs = 1_000_000;

  private SplitDetector detector(String label) {
    neighbours.put(WITNESS, new Neighbour(false, 0));
    return new SplitDetector(
        label, neighbours, new DialBudgets(neighbours), new SplittableRandom(1));
  }

  private static KnownPeer peer(int number, long seq, String label) throws MalformedException {
    return KnownPeer.verify(PexTestPeer.number(number).entry(seq, "acme", label));
  }

  private static PeerId id(KnownPeer peer) {
    return peer.metadata().peerId();
  }

  private void connect(KnownPeer peer, boolean isInbound) {
    neighbours.put(id(peer), new Neighbour(isInbound, nowMs));
    detector.connected(id(peer), nowMs);
    detector.announced(peer, id(peer), nowMs);
  }

  /** Lets time pass, during which the witness announces some peers and every dial fails. */
  private void run(int seconds, KnownPeer... running) {
    var out = new Outbox<PexMessage, Timer, Event>();
    for (int second = 0; second < seconds; second++) {
      nowMs += 1_000;
      for (KnownPeer peer : running) {
        detector.announced(peer, WITNESS, nowMs);
      }
      asked.addAll(detector.tick(true, nowMs, out));
      out.drain(
          effect -> {
            if (effect instanceof Out.Dial<PexMessage, Timer, Event>(PeerId peer)) {
              dials.add(peer);
              detector.failed(peer, "timed out", nowMs);
            } else if (effect instanceof Out.Emit<PexMessage, Timer, Event>(Event event)
                && !(event instanceof Event.Probing)) {
              reports.add(event);
            }
          });
    }
  }

  @Test
  void runningPeerThatCannotBeDialedIsReportedOnceAndUntilADialSucceeds() throws Exception {
    var service = peer(2, 1, "us");

    run(35, service);
    assertThat(reports).isEmpty();
    run(120, service);
    assertThat(reports).containsExactly(new Event.Split("us", "timed out"));

    connect(service, false);
    run(1);
    assertThat(reports).hasSize(2).endsWith(new Event.SplitEnded("us"));
  }

  @Test
  void stoppedPeerCostsOneDialAndOneRequest() throws Exception {
    var stopped = peer(2, 1, "us");

    run(1, stopped);
    run(10);
    assertThat(detector.wantedFrom(WITNESS)).containsExactly(id(stopped));
    run(300);

    assertThat(reports).isEmpty();
    assertThat(dials).containsExactly(id(stopped));
    assertThat(asked).containsExactly(WITNESS);
    assertThat(detector.wantedFrom(WITNESS)).isEmpty();
  }

  @Test
  void peersWithoutALabelOrAnAddressAndLocalPeersAreIgnored() throws Exception {
    var client = PexTestPeer.number(4);
    var withoutAddress =
        KnownPeer.verify(
            new PexEntry(
                new PeerRecord(client.id(), 1, List.of()).seal(client.identity()).encoded(),
                client.metadata(1, "acme", "us").seal(client.identity())));
    KnownPeer[] ignored = {peer(2, 1, ""), peer(3, 1, "eu"), withoutAddress};

    run(1, ignored);
    for (KnownPeer peer : ignored) {
      detector.failed(id(peer), "timed out", nowMs);
    }
    run(120, ignored);

    assertThat(dials).isEmpty();
    assertThat(reports).isEmpty();
  }

  @Test
  void peerWithoutALabelProbesNothing() throws Exception {
    detector = detector("");

    run(120, peer(2, 1, "us"));

    assertThat(dials).isEmpty();
    assertThat(reports).isEmpty();
  }

  @Test
  void newAddressesStartTheConfirmationAgain() throws Exception {
    run(30, peer(2, 1, "us"));
    run(30, peer(2, 2, "us"));
    assertThat(reports).isEmpty();

    run(10, peer(2, 2, "us"));
    assertThat(reports).hasSize(1);
  }

  @Test
  void siteThatHasDialedThisPeerIsNotProbed() throws Exception {
    var dialer = peer(2, 1, "us");
    connect(dialer, true);
    for (int number = 10; number < 13; number++) {
      connect(peer(number, 1, "eu"), false);
      detector.announced(dialer, PexTestPeer.number(number).id(), nowMs);
    }

    run(120, peer(3, 1, "us"));

    assertThat(dials).isEmpty();
  }

  @Test
  void reportEndsWhenItsPeerIsForgotten() throws Exception {
    var service = peer(2, 1, "us");
    run(60, service);

    detector.remove(id(service));
    run(1);

    assertThat(reports).endsWith(new Event.SplitEnded("us"));
  }

  @Test
  void floodOfDataCentresCausesABoundedNumberOfDials() throws Exception {
    var flood = new KnownPeer[200];
    for (int i = 0; i < flood.length; i++) {
      flood[i] = peer(2 + i, 1, "dc-" + i);
    }

    run(60, flood);

    assertThat(dials).hasSizeBetween(1, 2 * PeerExchangeConfig.SHARED_DIALS);
    assertThat(detector.wantedFrom(WITNESS)).hasSize(PexMessage.MAX_WANTED);
  }
}
