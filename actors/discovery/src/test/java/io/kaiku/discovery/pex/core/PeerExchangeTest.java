package io.kaiku.discovery.pex.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.pex.core.PeerExchange.Cause;
import io.kaiku.discovery.pex.core.PeerExchange.Event;
import io.kaiku.discovery.pex.core.PeerExchange.SetSelf;
import io.kaiku.discovery.pex.core.PeerExchange.Timer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.record.SignedRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PeerExchangeTest {
  private static final PeerLink LINK =
      new PeerLink(
          Direction.INBOUND, PeerExchange.PROTOCOL, false, Multiaddr.of("/ip4/127.0.0.1/tcp/9"));

  private final PexTestPeer self = PexTestPeer.number(0);
  private final PexTestPeer neighbour = PexTestPeer.number(1);
  private long nowMs = Long.MAX_VALUE - 1_000;
  private List<KnownPeer> remembered = List.of();
  private PeerExchange machine = machine(PexTestPeer.CONFIG);

  private PeerExchange machine(PeerExchangeConfig config) {
    return new PeerExchange(
        config, self.metadata(1, "acme", "eu"), self.entry(), remembered, new SplittableRandom(1));
  }

  private List<Out<PexMessage, Timer, Event>> handle(In<SetSelf, PexMessage, Timer> in) {
    var outbox = new Outbox<PexMessage, Timer, Event>();
    machine.handle(in, nowMs, outbox);
    var effects = new ArrayList<Out<PexMessage, Timer, Event>>();
    outbox.drain(effects::add);
    for (var effect : List.copyOf(effects)) {
      if (effect instanceof Out.Ask<PexMessage, Timer, Event> announcement) {
        machine.handle(new In.Answered<>(announcement.exchange(), PexMessage.ACK), nowMs, outbox);
        outbox.drain(effects::add);
      }
    }
    return effects;
  }

  private List<Out<PexMessage, Timer, Event>> connect(PexTestPeer peer) {
    return handle(new In.PeerUp<>(peer.id(), LINK));
  }

  private List<Event> receive(PexTestPeer from, PexEntry... entries) {
    return handle(new In.Asked<>(from.id(), 1, new PexMessage(List.of(entries)))).stream()
        .filter(out -> out instanceof Out.Emit)
        .map(out -> ((Out.Emit<PexMessage, Timer, Event>) out).event())
        .toList();
  }

  private List<PeerId> dialsAfterMs(long delayMs) {
    nowMs += delayMs;
    return handle(new In.Fired<>(Timer.TICK)).stream()
        .filter(out -> out instanceof Out.Dial)
        .map(out -> ((Out.Dial<PexMessage, Timer, Event>) out).peer())
        .toList();
  }

  private static List<PexMessage> sent(List<Out<PexMessage, Timer, Event>> effects) {
    return effects.stream()
        .filter(out -> out instanceof Out.Ask)
        .map(out -> ((Out.Ask<PexMessage, Timer, Event>) out).question())
        .toList();
  }

  @Test
  void announcesItselfFirstAndThenItsNeighbours() {
    connect(neighbour);
    receive(neighbour, neighbour.entry());

    assertThat(sent(connect(PexTestPeer.number(2))))
        .containsExactly(new PexMessage(List.of(self.entry(), neighbour.entry())));
  }

  @Test
  void doesNotAdvertiseAPeerToItself() {
    connect(neighbour);
    receive(neighbour, neighbour.entry());

    assertThat(sent(handle(new In.Fired<>(Timer.ANNOUNCE))))
        .containsExactly(new PexMessage(List.of(self.entry())));
  }

  @Test
  void announcesAWantedPeerOnlyWhileItIsConnected() {
    connectAndIdentify(1, 40);
    handle(new In.Fired<>(Timer.ANNOUNCE));
    var wanted = PexTestPeer.number(2);
    var request = new PexMessage(List.of(neighbour.entry()), List.of(wanted.id()));

    handle(new In.Asked<>(neighbour.id(), 1, request));
    assertThat(sent(handle(new In.Fired<>(Timer.ANNOUNCE))))
        .singleElement()
        .satisfies(sent -> assertThat(sent.entries()).startsWith(self.entry(), wanted.entry()));

    handle(new In.PeerDown<>(wanted.id()));
    handle(new In.Asked<>(neighbour.id(), 2, request));
    assertThat(sent(handle(new In.Fired<>(Timer.ANNOUNCE)))).isEmpty();
  }

  private void connectAndIdentify(int from, int to) {
    for (int number = from; number < to; number++) {
      var peer = PexTestPeer.number(number);
      connect(peer);
      receive(peer, peer.entry());
    }
  }

  /** Returns the numbers of entries that the first neighbour is sent when a timer fires. */
  private List<Integer> sizesAnnouncedAt(Timer timer) {
    return sent(
            handle(new In.Fired<>(timer)).stream()
                .filter(
                    out ->
                        out instanceof Out.Ask(var to, long id, var message)
                            && to.equals(neighbour.id()))
                .toList())
        .stream()
        .map(message -> message.entries().size())
        .toList();
  }

  @Test
  void aNeighbourThatHasLearnedEnoughPeersWaitsForThePeriodicAnnouncement() {
    connectAndIdentify(1, 12);
    receive(
        neighbour,
        IntStream.range(1, 6)
            .mapToObj(n -> PexTestPeer.number(n).entry())
            .toArray(PexEntry[]::new));
    assertThat(sizesAnnouncedAt(Timer.ANNOUNCE)).containsExactly(1 + 10);

    connectAndIdentify(12, 14);
    assertThat(sizesAnnouncedAt(Timer.ANNOUNCE)).isEmpty();
    nowMs += PeerExchangeConfig.ANNOUNCE_INTERVAL_MS;
    assertThat(sizesAnnouncedAt(Timer.TICK))
        .containsExactly(1 + 2 + PeerExchangeConfig.REPEATED_ENTRIES);

    receive(PexTestPeer.number(2), PexTestPeer.number(2).entry(2, "acme", "eu"));
    assertThat(sizesAnnouncedAt(Timer.ANNOUNCE))
        .as("a replaced entry does not wait")
        .containsExactly(1 + 1 + PeerExchangeConfig.REPEATED_ENTRIES);
  }

  @Test
  void aNeighbourWithoutOtherConnectionsIsSentAllPeersEachTime() {
    connectAndIdentify(1, 12);
    handle(new In.Fired<>(Timer.ANNOUNCE));

    nowMs += PeerExchangeConfig.ANNOUNCE_INTERVAL_MS;

    assertThat(sizesAnnouncedAt(Timer.TICK)).containsExactly(1 + 10);
  }

  @Test
  void dialsAdvertisedPeers() {
    connect(neighbour);
    var events = receive(neighbour, neighbour.entry(), PexTestPeer.number(2).entry());

    assertThat(events).hasSize(2).allMatch(event -> event instanceof Event.PeerUpdated);
    assertThat(dialsAfterMs(0)).containsExactly(PexTestPeer.number(2).id());
  }

  @Test
  void backsOffAfterEachFailedDial() {
    connect(neighbour);
    receive(neighbour, PexTestPeer.number(2).entry());

    assertThat(dialsAfterMs(0)).hasSize(1);
    assertThat(dialsAfterMs(1_999)).isEmpty();
    assertThat(dialsAfterMs(1)).hasSize(1);
    assertThat(dialsAfterMs(3_999)).isEmpty();
    assertThat(dialsAfterMs(1)).hasSize(1);
  }

  @Test
  void slowDialsCountTowardsTheTargetForAWhile() {
    machine = machine(new PeerExchangeConfig(3, 1_024));
    connect(neighbour);
    receive(neighbour, neighbour.entry());
    IntStream.range(10, 30).forEach(n -> receive(neighbour, PexTestPeer.number(n).entry()));

    assertThat(dialsAfterMs(0)).hasSize(2);
    assertThat(dialsAfterMs(PeerExchangeConfig.DIAL_GRACE_MS - 1)).isEmpty();
    assertThat(dialsAfterMs(1)).hasSize(2);
  }

  @Test
  void ignoresForgedEntries() {
    connect(neighbour);
    var victim = PexTestPeer.number(2);
    var attacker = PexTestPeer.number(3);
    var forgedMetadata =
        new PexEntry(
            victim.entry().record(), victim.metadata(1, "acme", "eu").seal(attacker.identity()));
    var twoPeers = new PexEntry(victim.entry().record(), attacker.entry().metadata());
    var garbage = new PexEntry(Bytes.utf8("record"), Bytes.utf8("card"));

    assertThat(receive(neighbour, forgedMetadata, twoPeers, garbage))
        .containsExactly(new Event.Ignored(neighbour.id(), Cause.FORGED, 3));
    assertThat(dialsAfterMs(0)).isEmpty();
  }

  @Test
  void ignoresOtherNetworksAndItself() {
    connect(neighbour);

    assertThat(
            receive(
                neighbour,
                PexTestPeer.number(2).entry(1, "other", "eu"),
                self.entry(0, "acme", "")))
        .containsExactly(new Event.Ignored(neighbour.id(), Cause.OTHER_NETWORK, 1));
    assertThat(dialsAfterMs(0)).isEmpty();
  }

  @Test
  void acceptsOnlyNewerEntries() {
    connect(neighbour);
    var peer = PexTestPeer.number(2);
    receive(neighbour, peer.entry(5, "acme", "eu"));

    assertThat(receive(neighbour, peer.entry(4, "acme", "us"))).isEmpty();
    assertThat(receive(neighbour, peer.entry(5, "acme", "us"))).isEmpty();
    assertThat(receive(neighbour, peer.entry(-1, "acme", "us"))).hasSize(1);
  }

  @Test
  void verifiesForOneSenderAtABoundedRate() {
    connect(neighbour);
    var entries =
        IntStream.range(10, 110)
            .mapToObj(n -> PexTestPeer.number(n).entry())
            .toArray(PexEntry[]::new);

    assertThat(receive(neighbour, entries))
        .hasSize(65)
        .contains(new Event.Ignored(neighbour.id(), Cause.RATE, 36));
    assertThat(receive(neighbour, entries[0])).as("a known entry is not verified again").isEmpty();
    nowMs += 1_000;
    assertThat(
            receive(neighbour, entries).stream()
                .filter(event -> event instanceof Event.PeerUpdated))
        .hasSize(16);
  }

  @Test
  void limitsDialsPerSource() {
    machine = machine(new PeerExchangeConfig(100, 1_024));
    connect(neighbour);
    for (int n = 10; n < 70; n++) {
      receive(neighbour, PexTestPeer.number(n).entry());
    }
    int dials = 0;
    for (int second = 0; second < 20; second++) {
      dials += dialsAfterMs(50).size();
    }

    assertThat(dials).isEqualTo(PeerExchangeConfig.DIALS_PER_SOURCE);
  }

  @Test
  void disconnectedSourcesShareOneDialBudget() {
    machine = machine(new PeerExchangeConfig(100, 1_024));
    for (int sender = 0; sender < 10; sender++) {
      var source = PexTestPeer.number(1_000 + sender);
      connect(source);
      for (int n = 0; n < 20; n++) {
        receive(source, PexTestPeer.number(2_000 + 20 * sender + n).entry());
      }
      handle(new In.PeerDown<>(source.id()));
    }
    int dials = 0;
    for (int second = 0; second < 40; second++) {
      dials += dialsAfterMs(10).size();
    }

    assertThat(dials).isEqualTo(PeerExchangeConfig.SHARED_DIALS);
  }

  @Test
  void doesNotDialAtTheConnectionTarget() {
    machine = machine(new PeerExchangeConfig(2, 10));
    connect(neighbour);
    connect(PexTestPeer.number(2));
    receive(neighbour, PexTestPeer.number(3).entry());

    assertThat(dialsAfterMs(0)).isEmpty();
    handle(new In.PeerDown<>(neighbour.id()));
    assertThat(dialsAfterMs(0)).hasSize(1);
  }

  @Test
  void prefersDataCentresWithTheFewestConnections() {
    machine = machine(new PeerExchangeConfig(2, 10));
    connect(neighbour);
    receive(
        neighbour,
        neighbour.entry(),
        PexTestPeer.number(2).entry(),
        PexTestPeer.number(3).entry(),
        PexTestPeer.number(4).entry(1, "acme", "us"));

    assertThat(dialsAfterMs(0)).containsExactly(PexTestPeer.number(4).id());
  }

  @Test
  void connectionsToOtherNetworksDoNotCount() {
    machine = machine(new PeerExchangeConfig(2, 10));
    connect(neighbour);
    receive(neighbour, neighbour.entry(), PexTestPeer.number(3).entry());
    for (int n = 20; n < 25; n++) {
      connect(PexTestPeer.number(n));
      receive(PexTestPeer.number(n), PexTestPeer.number(n).entry(1, "other", "eu"));
    }

    assertThat(dialsAfterMs(0)).as("they count during the grace period").isEmpty();
    assertThat(dialsAfterMs(PeerExchangeConfig.METADATA_GRACE_MS))
        .containsExactly(PexTestPeer.number(3).id());
  }

  @Test
  void repeatingAnEntryDoesNotChangeItsDialBudget() {
    machine = machine(new PeerExchangeConfig(100, 1_024));
    var attacker = PexTestPeer.number(2);
    connect(neighbour);
    connect(attacker);
    var honest = PexTestPeer.number(3);
    receive(neighbour, honest.entry());
    for (int n = 10; n < 50; n++) {
      receive(attacker, PexTestPeer.number(n).entry());
    }
    receive(attacker, honest.entry());
    var dials = new ArrayList<PeerId>();
    for (int tick = 0; tick < 10; tick++) {
      dials.addAll(dialsAfterMs(10));
    }

    assertThat(dials).hasSize(PeerExchangeConfig.DIALS_PER_SOURCE + 1).contains(honest.id());
  }

  @Test
  void floodingSourceEvictsOnlyItsOwnEntries() {
    machine = machine(new PeerExchangeConfig(2, 20));
    var attacker = PexTestPeer.number(2);
    connect(neighbour);
    connect(attacker);
    receive(neighbour, PexTestPeer.number(3).entry(), PexTestPeer.number(4).entry());
    var events = new ArrayList<Event>();
    for (int n = 10; n < 50; n++) {
      events.addAll(receive(attacker, PexTestPeer.number(n).entry()));
    }

    assertThat(events)
        .as("evicted peers are reported")
        .filteredOn(event -> event instanceof Event.PeerRemoved)
        .hasSize(40 - 18)
        .doesNotContain(new Event.PeerRemoved(PexTestPeer.number(3).id()))
        .doesNotContain(new Event.PeerRemoved(PexTestPeer.number(4).id()));
  }

  @Test
  void advertisedEntriesCannotPreventRedials() {
    machine = machine(new PeerExchangeConfig(100, 1_024));
    connect(neighbour);
    receive(neighbour, neighbour.entry());
    for (int sender = 0; sender < 5; sender++) {
      var source = PexTestPeer.number(1_000 + sender);
      connect(source);
      for (int n = 0; n < 20; n++) {
        receive(source, PexTestPeer.number(2_000 + 20 * sender + n).entry());
      }
      handle(new In.PeerDown<>(source.id()));
    }
    for (int tick = 0; tick < 40; tick++) {
      dialsAfterMs(1);
    }
    handle(new In.PeerDown<>(neighbour.id()));

    assertThat(dialsAfterMs(1)).containsExactly(neighbour.id());
  }

  @Test
  void peerWithManyAddressesCostsSeveralDials() {
    machine = machine(new PeerExchangeConfig(100, 1_024));
    connect(neighbour);
    for (int n = 10; n < 30; n++) {
      receive(neighbour, PexTestPeer.number(n).entryWithAddresses(32));
    }
    int dials = 0;
    for (int tick = 0; tick < 20; tick++) {
      dials += dialsAfterMs(50).size();
    }

    assertThat(dials).isEqualTo(2);
  }

  @Test
  void dialsAndExpiresRememberedPeers() throws MalformedException {
    var peer = PexTestPeer.number(2);
    var entry = peer.entry();
    var known =
        new KnownPeer(
            PeerMetadata.open(entry.metadata()), SignedRecord.open(entry.record()), entry);

    remembered = List.of(known);
    machine = machine(PexTestPeer.CONFIG);
    assertThat(dialsAfterMs(0)).containsExactly(peer.id());
    nowMs += 3_600_000;
    assertThat(handle(new In.Fired<>(Timer.TICK)))
        .contains(new Out.Emit<>(new Event.PeerRemoved(peer.id())));
  }

  @Test
  void announcesItsEntryAgainOnlyIfItChanged() {
    connect(neighbour);
    handle(new In.Fired<>(Timer.ANNOUNCE));
    handle(new In.Do<>(new SetSelf(self.entry())));

    assertThat(handle(new In.Do<>(new SetSelf(self.entry())))).isEmpty();
    assertThat(handle(new In.Do<>(new SetSelf(self.entry(2, "acme", "eu")))))
        .hasSize(1)
        .allMatch(
            out ->
                out instanceof Out.After<PexMessage, Timer, Event> after
                    && after.timer() == Timer.ANNOUNCE);
  }

  @Test
  void boundsKnownPeersAndExpiresDisconnectedOnes() {
    machine = machine(new PeerExchangeConfig(1, 3));
    connect(neighbour);
    receive(neighbour, neighbour.entry());
    for (int n = 10; n < 20; n++) {
      receive(neighbour, PexTestPeer.number(n).entry());
    }
    nowMs += 3_600_000;

    assertThat(handle(new In.Fired<>(Timer.TICK)))
        .contains(
            new Out.Emit<>(new Event.PeerRemoved(PexTestPeer.number(18).id())),
            new Out.Emit<>(new Event.PeerRemoved(PexTestPeer.number(19).id())))
        .doesNotContain(new Out.Emit<>(new Event.PeerRemoved(neighbour.id())));
  }

  @Test
  void ignoresMessagesFromDisconnectedPeers() {
    assertThat(receive(neighbour, neighbour.entry())).isEmpty();
  }

  @Test
  void announcesInEachOfItsFirstTicksAndThenAfterTheInterval() {
    connect(neighbour);
    for (int sent = 1; sent < PeerExchangeConfig.EARLY_ANNOUNCEMENTS; sent++) {
      assertThat(sizesAnnouncedAt(Timer.TICK)).hasSize(1);
    }

    assertThat(sent(handle(new In.Fired<>(Timer.TICK)))).isEmpty();
    nowMs += 30_000;
    assertThat(sent(handle(new In.Fired<>(Timer.TICK)))).hasSize(1);
  }

  /** A slow neighbour receives only the latest state. */
  @Test
  void sendsOneAnnouncementAtATime() {
    var outbox = new Outbox<PexMessage, Timer, Event>();
    machine.handle(new In.PeerUp<>(neighbour.id(), LINK), nowMs, outbox);
    machine.handle(new In.Do<>(new SetSelf(self.entry(2, "acme", "eu"))), nowMs, outbox);
    machine.handle(new In.Fired<>(Timer.ANNOUNCE), nowMs, outbox);
    machine.handle(new In.Fired<>(Timer.ANNOUNCE), nowMs, outbox);
    var first = new ArrayList<Out<PexMessage, Timer, Event>>();
    outbox.drain(first::add);
    assertThat(sent(first)).hasSize(1);

    Reason late = new Reason(ErrorCode.NO_ERROR, "late");
    assertThat(sent(handle(new In.Failed<>(1, late)))).hasSize(1);
    assertThat(handle(new In.Answered<>(2, PexMessage.ACK))).isEmpty();
  }

  @Test
  void failedDialImmediatelyTriesAnotherPeer() {
    machine = machine(new PeerExchangeConfig(1, 1_024));
    connect(neighbour);
    receive(neighbour, PexTestPeer.number(2).entry(), PexTestPeer.number(3).entry());
    handle(new In.PeerDown<>(neighbour.id()));
    PeerId first = dialsAfterMs(0).getFirst();

    Reason reason = new Reason(ErrorCode.NO_ERROR, "refused");
    assertThat(handle(new In.Unreachable<>(first, reason)))
        .hasSize(1)
        .first()
        .isInstanceOf(Out.Dial.class)
        .isNotEqualTo(new Out.Dial<>(first));
  }
}
