package io.kaiku.discovery.pex.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.pex.core.PeerExchange.Event;
import io.kaiku.discovery.pex.core.PeerExchange.SetSelf;
import io.kaiku.discovery.pex.core.PeerExchange.Timer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** A peer restarts with a clock that is earlier than that of its previous run. */
class ClockStepTest {
  private static final PeerLink LINK =
      new PeerLink(
          Direction.INBOUND, PeerExchange.PROTOCOL, false, Multiaddr.of("/ip4/127.0.0.1/tcp/9"));

  private final PexTestPeer self = PexTestPeer.number(0);
  private final PexTestPeer restarted = PexTestPeer.number(1);
  private final PexTestPeer witness = PexTestPeer.number(2);
  private final PexEntry stale = restarted.entry(3_600_000, "acme", "eu");
  private final PexEntry current = restarted.entry(1_000, "acme", "us");
  private final PeerExchange machine =
      new PeerExchange(
          PexTestPeer.CONFIG,
          self.metadata(5, "acme", "eu"),
          self.entry(5, "acme", "eu"),
          List.of(),
          new SplittableRandom(1));
  private long nowMs;

  @Test
  void entryFromThePeerItselfReplacesOneWithAHigherSequenceNumber() throws MalformedException {
    connect(witness, restarted);
    receive(witness, stale);

    assertThat(receive(restarted, current))
        .containsExactly(new Event.PeerUpdated(KnownPeer.verify(current)));
    assertThat(receive(witness, stale)).isEmpty();
    assertThat(announcementTo(witness)).contains(current).doesNotContain(stale);
  }

  @Test
  void replacedEntryIsReturnedOnceToItsOwner() {
    connect(witness, restarted);
    receive(witness, stale);
    receive(restarted, current);

    assertThat(announcementTo(restarted)).contains(stale);
    assertThat(announcementTo(restarted)).doesNotContain(stale);
  }

  @Test
  void conflictingEntryFromAThirdPartyIsForwardedToItsOwner() {
    connect(witness, restarted);
    receive(restarted, current);
    receive(witness, stale);

    assertThat(announcementTo(restarted)).contains(stale);
  }

  @Test
  void peerThatIsNotConnectedToTheOwnerReturnsItsEntryToTheSender() {
    connect(witness);
    receive(witness, stale);

    assertThat(receive(witness, current)).isEmpty();
    assertThat(announcementTo(witness)).contains(stale);
  }

  @Test
  void thirdPartyEntriesAreAcceptedAgainAfterTheOwnerDisconnects() {
    connect(witness, restarted);
    receive(restarted, current);
    handle(new In.PeerDown<>(restarted.id()));

    assertThat(receive(witness, restarted.entry(2_000, "acme", "ap"))).hasSize(1);
  }

  @Test
  void ownEntryIsReportedOnlyIfItOutranksTheCurrentOne() {
    connect(witness);

    assertThat(receive(witness, self.entry(4, "acme", "us"))).isEmpty();
    assertThat(receive(witness, self.entry(5, "acme", "eu"))).isEmpty();
    assertThat(receive(witness, self.entry(9, "acme", "us")))
        .containsExactly(new Event.Outranked(9));
  }

  /** Two processes with one key would otherwise outbid each other without pause. */
  @Test
  void reportsAreRateLimited() {
    connect(witness);
    List<Event> events = new ArrayList<>();
    for (int seq = 10; seq < 30; seq++) {
      events.addAll(receive(witness, self.entry(seq, "acme", "us")));
    }
    assertThat(events).hasSize(PeerExchangeConfig.RENUMBER_BURST);

    nowMs += 2 * PeerExchangeConfig.ANNOUNCE_INTERVAL_MS;
    assertThat(receive(witness, self.entry(30, "acme", "us"))).hasSize(1);
  }

  private void connect(PexTestPeer... peers) {
    for (PexTestPeer peer : peers) {
      handle(new In.PeerUp<>(peer.id(), LINK));
    }
  }

  private List<Event> receive(PexTestPeer from, PexEntry entry) {
    List<Event> events = new ArrayList<>();
    for (var effect : handle(new In.Asked<>(from.id(), 1, new PexMessage(List.of(entry))))) {
      if (effect instanceof Out.Emit<PexMessage, Timer, Event>(Event event)) {
        events.add(event);
      }
    }
    return events;
  }

  private List<PexEntry> announcementTo(PexTestPeer peer) {
    for (var effect : handle(new In.Fired<>(Timer.ANNOUNCE))) {
      if (effect instanceof Out.Ask<PexMessage, Timer, Event> ask && ask.to().equals(peer.id())) {
        return ask.question().entries();
      }
    }
    return List.of();
  }

  /** Runs the machine and acknowledges every announcement that it sends. */
  private List<Out<PexMessage, Timer, Event>> handle(In<SetSelf, PexMessage, Timer> in) {
    var outbox = new Outbox<PexMessage, Timer, Event>();
    machine.handle(in, nowMs, outbox);
    List<Out<PexMessage, Timer, Event>> effects = new ArrayList<>();
    outbox.drain(effects::add);
    for (var effect : effects) {
      if (effect instanceof Out.Ask<PexMessage, Timer, Event> ask) {
        machine.handle(new In.Answered<>(ask.exchange(), PexMessage.ACK), nowMs, outbox);
      }
    }
    return effects;
  }
}
