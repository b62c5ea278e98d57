package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.nat.StateMachineDriver;
import io.kaiku.nat.relay.core.AutoRelay.Candidate;
import io.kaiku.nat.relay.core.AutoRelay.Command;
import io.kaiku.nat.relay.core.AutoRelay.Event;
import io.kaiku.nat.relay.core.AutoRelay.ReservationHeld;
import io.kaiku.nat.relay.core.AutoRelay.ReservationLost;
import io.kaiku.nat.relay.core.AutoRelay.SetTarget;
import io.kaiku.nat.relay.core.AutoRelay.Timer;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the reservations of a client while relays connect, refuse and disconnect. */
class AutoRelayTest {
  private static final PeerId RELAY = StateMachineDriver.newPeer();
  private static final String PUBLIC = "/ip4/9.9.9.9/tcp/1";
  private static final String PRIVATE = "/ip4/10.0.0.9/tcp/1";
  private static final List<String> HOP = List.of(RelayMessage.HOP);
  private static final RelayMessage GRANTED = granted();

  private final StateMachineDriver<Command, RelayMessage, Timer, Event> client =
      new StateMachineDriver<>(new AutoRelay(false, new Beliefs(), new SplittableRandom(1)));

  @Test
  void aStaticRelayIsRenewedAndRedialed() {
    assertThat(client.handle(new In.Do<>(new SetTarget(List.of(RELAY), 0))))
        .containsExactly(new Out.Dial<>(RELAY));
    client.peerUp(RELAY, PUBLIC);

    var reserved = respond(GRANTED);
    assertThat(reserved.getFirst())
        .isEqualTo(new Out.Emit<>(new ReservationHeld(RELAY, List.of())));
    Out.After<RelayMessage, Timer, Event> renewal = timerIn(reserved);
    assertThat(renewal.delayMs()).isEqualTo(1_800_000);
    assertThat(client.handle(new In.Fired<>(renewal.timer())))
        .singleElement()
        .isInstanceOf(Out.Ask.class);
    respond(GRANTED);

    assertThat(client.handle(new In.Fired<>(renewal.timer()))).as("a stale timer").isEmpty();
    var lost = client.handle(new In.PeerDown<>(RELAY));
    assertThat(lost.getFirst()).isEqualTo(new Out.Emit<>(new ReservationLost(RELAY, List.of())));
    assertThat(client.handle(new In.Fired<>(timerIn(lost).timer())))
        .containsExactly(new Out.Dial<>(RELAY));
  }

  @Test
  void failuresBackOffExponentially() {
    client.command(new SetTarget(List.of(RELAY), 0));
    client.peerUp(RELAY, PUBLIC);
    List<Long> delays = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      var backoff =
          timerIn(
              client.handle(
                  new In.Failed<>(lastRequestId(), new Reason(ErrorCode.NO_ERROR, "timeout"))));
      delays.add(backoff.delayMs());
      client.advance(backoff.delayMs());
    }
    assertThat(delays).startsWith(5_000L, 10_000L, 20_000L).endsWith(300_000L, 300_000L);
  }

  @Test
  void aSurplusReservationIsGivenUp() {
    client.command(new SetTarget(List.of(RELAY), 0));
    client.peerUp(RELAY, PUBLIC);
    respond(GRANTED);

    assertThat(client.handle(new In.Do<>(new SetTarget(List.of(), 0))))
        .containsExactly(new Out.Emit<>(new ReservationLost(RELAY, List.of())));
    assertThat(client.handle(new In.PeerDown<>(RELAY))).isEmpty();
  }

  @Test
  void discoveredRelaysAreReservedReplacedAndSearchedFor() {
    List<PeerId> relays = Stream.generate(StateMachineDriver::newPeer).limit(4).toList();
    client.environment =
        effect -> {
          if (effect instanceof Out.Ask<RelayMessage, Timer, Event>(var to, long id, var request)) {
            var full = new RelayMessage.Refused(RelayMessage.Status.RESERVATION_REFUSED);
            client.handle(new In.Answered<>(id, to.equals(relays.get(0)) ? full : GRANTED));
          }
        };
    relays.forEach(relay -> connect(relay, HOP, PUBLIC));
    assertThat(client.sent).as("while the peer is publicly reachable").isEmpty();

    client.command(new SetTarget(List.of(), 2));
    client.advance(60_000);
    assertThat(client.events(ReservationHeld.class))
        .extracting(ReservationHeld::relay)
        .containsExactlyInAnyOrder(relays.get(1), relays.get(2));

    client.handle(new In.PeerDown<>(relays.get(1)));
    assertThat(client.events(ReservationHeld.class).getLast().relay()).isEqualTo(relays.get(3));
    assertThat(client.events(AutoRelay.ReservationFailed.class))
        .as("a relay that has refused is tried last")
        .hasSize(1);
    assertThat(client.events(AutoRelay.FindCandidates.class)).isEmpty();

    client.handle(new In.PeerDown<>(relays.get(2)));
    client.advance(10_000);
    assertThat(client.events(AutoRelay.FindCandidates.class)).isNotEmpty();
  }

  @Test
  void aRelayIsDiscoveredWhenItsStateArrivesBeforePeerUp() {
    client.command(new SetTarget(List.of(), 1));
    client.command(new AutoRelay.PeerChanged(RELAY, HOP, addresses(PUBLIC), List.of()));
    assertThat(client.sent).isEmpty();

    client.peerUp(RELAY, PUBLIC);
    assertThat(client.sent).singleElement().isInstanceOf(Out.Ask.class);
  }

  @Test
  void aPeerWithOnlyPrivateConnectionsNeitherReservesNorSearches() {
    connect(RELAY, HOP, PRIVATE);
    client.command(new SetTarget(List.of(), 2));
    client.advance(60_000);

    assertThat(client.sent).isEmpty();
    assertThat(client.events).isEmpty();
  }

  @Test
  void onlyAListeningPrivatePeerWantsDiscoveredRelays() {
    assertThat(SetTarget.of(List.of(), 2, true, false).target()).isEqualTo(2);
    assertThat(SetTarget.of(List.of(RELAY), 2, true, false).target()).isEqualTo(1);
    assertThat(SetTarget.of(List.of(), 2, true, true).target()).isZero();
    assertThat(SetTarget.of(List.of(), 2, false, false).target()).isZero();
  }

  @Test
  void fourAddressesOfAPublicRelayAreAdvertisedTheDialedOneFirst() {
    connect(RELAY, HOP, PUBLIC);
    client.command(new SetTarget(List.of(), 1));
    String name = "/dns4/relay.example/tcp/1";

    respond(
        granted(
            PRIVATE,
            name + "/p2p/" + RELAY,
            PUBLIC,
            "/ip4/9.9.9.9/tcp/2",
            "/ip4/9.9.9.9/tcp/3",
            "/ip4/9.9.9.9/tcp/4"));

    assertThat(client.events(ReservationHeld.class).getLast().circuitAddresses())
        .isEqualTo(
            Stream.of(PUBLIC, name, "/ip4/9.9.9.9/tcp/2", "/ip4/9.9.9.9/tcp/3")
                .map(address -> Multiaddr.of(address + "/p2p/" + RELAY + "/p2p-circuit"))
                .toList());
  }

  @Test
  void aSearchDialsTwoKnownRelaysAndFillsUpWithUnidentifiedPeers() {
    List<PeerId> peers = Stream.generate(StateMachineDriver::newPeer).limit(12).toList();
    List<List<String>> protocols = List.of(HOP, List.of(), List.of("/other"));
    SeedRunner.each(
        200,
        seed -> {
          var random = new SplittableRandom(seed);
          List<Candidate> all =
              peers.stream()
                  .map(
                      peer ->
                          new Candidate(
                              peer,
                              protocols.get(random.nextInt(3)),
                              addresses(random.nextBoolean() ? PUBLIC : PRIVATE)))
                  .toList();
          List<PeerId> relays = publicPeers(all, HOP);
          List<PeerId> unidentified = publicPeers(all, List.of());
          client.events.clear();

          client.command(new AutoRelay.CandidatesFound(all));

          var dialed =
              client.events(AutoRelay.DialCandidate.class).stream()
                  .map(dial -> dial.peer())
                  .toList();
          int relayDials = Math.min(2, relays.size());
          assertThat(dialed)
              .doesNotHaveDuplicates()
              .hasSize(Math.min(3, relayDials + unidentified.size()));
          assertThat(dialed.subList(0, relayDials)).isSubsetOf(relays);
          assertThat(dialed.subList(relayDials, dialed.size())).isSubsetOf(unidentified);
        });
  }

  private static List<PeerId> publicPeers(List<Candidate> candidates, List<String> protocols) {
    return candidates.stream()
        .filter(
            candidate ->
                candidate.protocols().equals(protocols)
                    && candidate.addresses().equals(addresses(PUBLIC)))
        .map(Candidate::peer)
        .toList();
  }

  @Test
  void aRelayThatStopsAndResumesItsServiceIsUsedAgainAtOnce() {
    client.command(new SetTarget(List.of(), 2));
    connect(RELAY, HOP, PUBLIC);
    respond(GRANTED);

    announce(List.of());
    assertThat(client.events(ReservationLost.class)).hasSize(1);
    client.advance(3_600_000);
    assertThat(client.sent).as("no request goes to a former relay").hasSize(1);

    announce(HOP);
    respond(GRANTED);
    assertThat(client.events(ReservationHeld.class)).hasSize(2);
  }

  @Test
  void aRelayThatHasRefusedIsRetriedSoonAfterAnotherOneDies() {
    PeerId standby = StateMachineDriver.newPeer();
    Set<PeerId> granting = new HashSet<>(Set.of(RELAY));
    client.environment =
        effect -> {
          if (effect instanceof Out.Ask<RelayMessage, Timer, Event>(var to, long id, var request)) {
            var refused = new RelayMessage.Refused(RelayMessage.Status.RESERVATION_REFUSED);
            client.handle(new In.Answered<>(id, granting.contains(to) ? GRANTED : refused));
          }
        };
    client.command(new SetTarget(List.of(), 2));
    connect(RELAY, HOP, PUBLIC);
    connect(standby, HOP, PUBLIC);
    client.advance(100_000);

    granting.add(standby);
    client.handle(new In.PeerDown<>(RELAY));
    client.advance(5_000);

    assertThat(client.events(ReservationHeld.class).getLast().relay()).isEqualTo(standby);
  }

  private void announce(List<String> protocols) {
    client.command(
        new AutoRelay.PeerChanged(RELAY, protocols, addresses(PUBLIC), addresses(PUBLIC)));
  }

  private void connect(PeerId peer, List<String> protocols, String address) {
    client.peerUp(peer, address);
    client.command(
        new AutoRelay.PeerChanged(peer, protocols, addresses(address), addresses(address)));
  }

  private List<Out<RelayMessage, Timer, Event>> respond(RelayMessage response) {
    return client.handle(new In.Answered<>(lastRequestId(), response));
  }

  private long lastRequestId() {
    return ((Out.Ask<RelayMessage, Timer, Event>) client.sent.getLast()).exchange();
  }

  private static Out.After<RelayMessage, Timer, Event> timerIn(
      List<Out<RelayMessage, Timer, Event>> effects) {
    return (Out.After<RelayMessage, Timer, Event>) effects.getLast();
  }

  private static RelayMessage granted(String... relayAddresses) {
    return new RelayMessage.Reserved(
        3_600, addresses(relayAddresses), Bytes.EMPTY, CircuitLimit.NONE);
  }

  private static List<Multiaddr> addresses(String... texts) {
    return Stream.of(texts).map(Multiaddr::of).toList();
  }
}
