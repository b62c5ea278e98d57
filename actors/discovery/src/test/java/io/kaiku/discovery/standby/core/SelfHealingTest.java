package io.kaiku.discovery.standby.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.standby.core.SelfHealing.Command;
import io.kaiku.discovery.standby.core.SelfHealing.Event;
import io.kaiku.discovery.standby.core.SelfHealing.Snapshot;
import io.kaiku.discovery.standby.core.SelfHealing.Tick;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests one peer's handling of foreign, stale and excessive adverts. */
class SelfHealingTest {
  private static final PeerId SELF = SimPeer.numbered(0);
  private static final PeerId SOURCE = SimPeer.numbered(1);
  private static final PeerId OTHER = SimPeer.numbered(2);
  private static final PeerId STANDBY = SimPeer.numbered(3);

  private final StandbyNetwork host = new StandbyNetwork(1);
  private final List<Out<StandbyMessage, Tick, Event>> effects = new ArrayList<>();
  private SelfHealing machine = machine(List.of(), Snapshot.EMPTY);
  private long nowMs = 1_000_000;

  SelfHealingTest() {
    connect(SOURCE);
    connect(OTHER);
  }

  @Test
  void anAdvertOfAnotherNetworkIsNeitherKeptNorForwarded() {
    receive(
        new Advert(
            STANDBY, "staging", StandbyRole.SEED, RoleState.SERVING, 1, List.of(), List.of()));

    assertThat(machine.snapshot().adverts()).isEmpty();
    assertThat(machine.snapshot().fallbackSeeds()).isEmpty();
    assertThat(sent()).isEmpty();
  }

  @Test
  void aRetractedAdvertIsNotAcceptedAgain() {
    Advert serving = advert(STANDBY, StandbyRole.SEED, RoleState.SERVING, 1);
    Advert retraction = advert(STANDBY, StandbyRole.SEED, RoleState.UNAVAILABLE, 2);
    receive(serving);
    receive(retraction);
    receive(serving);

    assertThat(sent()).containsExactly(serving, retraction);
    assertThat(machine.snapshot().adverts()).isEmpty();
    assertThat(machine.snapshot().fallbackSeeds()).isEmpty();
  }

  @Test
  void aPeerThatIsNoLongerAStandbyRetractsItsOldAdvert() {
    receive(advert(SELF, StandbyRole.RELAY, RoleState.SERVING, 5_000_000));
    tick();

    assertThat(sent())
        .containsOnly(advert(SELF, StandbyRole.RELAY, RoleState.UNAVAILABLE, 5_000_001));
  }

  @Test
  void aStandbyKeepsServingWhenItsActorRestarts() {
    var serving = new SelfHealing.RoleStatus(RoleState.SERVING, 0, true);
    machine =
        machine(
            List.of(StandbyRole.DHT),
            new Snapshot(Map.of(StandbyRole.DHT, serving), List.of(), List.of()));
    connect(SOURCE);
    tick();

    assertThat(machine.snapshot().roles()).containsEntry(StandbyRole.DHT, serving);
    assertThat(sent()).containsExactly(advert(SELF, StandbyRole.DHT, RoleState.SERVING, nowMs));
  }

  @Test
  void aFloodOfAdvertsIsBoundedInChecksMemoryAndDials() {
    var random = new SplittableRandom(1);
    int accepted = 0;
    int seconds = 30;
    for (int i = 0; i < 100 * seconds; i++) {
      StandbyRole role = List.of(StandbyRole.values()).get(random.nextInt(3));
      RoleState state = List.of(RoleState.values()).get(random.nextInt(5));
      accepted += receive(advert(SimPeer.numbered(10 + i), role, state, 1)).isBusy() ? 0 : 1;
      if (i % 100 == 99) {
        tick();
      }
    }

    assertThat(accepted).isBetween(16 * seconds, 128 + 16 * seconds);
    assertThat(machine.snapshot().adverts())
        .hasSizeLessThanOrEqualTo(12 * StandbyRoster.MAX_PER_STATE);
    assertThat(machine.snapshot().fallbackSeeds()).hasSize(FallbackSeeds.MAX_SEEDS);
    assertThat(effects)
        .filteredOn(Out.Dial.class::isInstance)
        .hasSizeBetween(1, WantedPeers.DIAL_BURST + WantedPeers.DIALS_PER_SECOND * seconds);
  }

  @Test
  void aStandbyThatFlapsCausesFewHandOvers() {
    handle(
        new In.Do<>(new SelfHealing.SetServer(STANDBY, Set.of(StandbyRole.DHT))),
        StandbyMessage.ACK);
    for (int second = 1; second < 120; second++) {
      RoleState state = second % 2 == 1 ? RoleState.SERVING : RoleState.READY;
      receive(advert(STANDBY, StandbyRole.DHT, state, second));
      tick();
    }
    assertThat(handOvers()).isEqualTo(RoleWatch.HAND_OVER_BURST + 1);

    for (int second = 0; second < 120; second++) {
      tick();
    }
    assertThat(handOvers())
        .as("the last takeover is only delayed")
        .isEqualTo(RoleWatch.HAND_OVER_BURST + 2);
  }

  @Test
  void anAdvertIsSentAgainIfTheNeighbourWasBusy() {
    Advert advert = advert(STANDBY, StandbyRole.DHT, RoleState.READY, 1);
    var message = new StandbyMessage(List.of(new StandbyMessage.Item(host.seal(advert), 0)), false);
    handle(new In.Asked<>(SOURCE, 1, message), StandbyMessage.BUSY);
    tick();
    tick();

    assertThat(sent()).containsExactly(advert, advert);
  }

  @Test
  void reachabilityNeedsAutonatWhereverThatCanRun() {
    Multiaddr own = Multiaddr.of("/ip4/192.168.0.2/tcp/4001");
    Multiaddr observed = Multiaddr.of("/ip4/45.1.0.2/tcp/4001");

    assertThat(Reachability.of(List.of(own), Map.of(own, true), true, false))
        .isEqualTo(Reachability.CONFIRMED);
    assertThat(Reachability.of(List.of(own), Map.of(), false, true))
        .isEqualTo(Reachability.ASSUMED);
    assertThat(
            List.of(
                Reachability.of(List.of(own), Map.of(observed, true), true, true),
                Reachability.of(List.of(own), Map.of(own, false), false, true),
                Reachability.of(List.of(own), Map.of(), true, true),
                Reachability.of(List.of(own), Map.of(), false, false)))
        .containsOnly(Reachability.UNKNOWN);
    assertThat(Reachability.ASSUMED.allows(StandbyRole.RELAY)).isFalse();
  }

  private SelfHealing machine(List<StandbyRole> roles, Snapshot previous) {
    var all = EnumSet.allOf(StandbyRole.class);
    return new SelfHealing(
        StandbyNetwork.config(roles),
        SELF,
        "shop",
        host,
        new SelfHealing.SetLocal(List.of(), all, all, EnumSet.noneOf(StandbyRole.class)),
        previous,
        new SplittableRandom(1));
  }

  private static Advert advert(PeerId peer, StandbyRole role, RoleState state, long seq) {
    return new Advert(peer, "shop", role, state, seq, List.of(), List.of());
  }

  private void connect(PeerId peer) {
    var link = new PeerLink(Direction.INBOUND, SelfHealing.PROTOCOL, false, Multiaddr.EMPTY);
    handle(new In.PeerUp<>(peer, link), StandbyMessage.ACK);
  }

  private void tick() {
    nowMs += 1_000;
    handle(new In.Fired<>(new Tick()), StandbyMessage.ACK);
  }

  /** Delivers an advert, and returns the response. */
  private StandbyMessage receive(Advert advert) {
    var message = new StandbyMessage(List.of(new StandbyMessage.Item(host.seal(advert), 0)), false);
    handle(new In.Asked<>(SOURCE, 1, message), StandbyMessage.ACK);
    return effects.reversed().stream()
        .filter(Out.Reply.class::isInstance)
        .map(effect -> ((Out.Reply<StandbyMessage, Tick, Event>) effect).answer())
        .findFirst()
        .orElseThrow();
  }

  /** Runs the machine, and responds to its requests. */
  private void handle(In<Command, StandbyMessage, Tick> in, StandbyMessage response) {
    var out = new Outbox<StandbyMessage, Tick, Event>();
    machine.handle(in, nowMs, out);
    out.drain(
        effect -> {
          effects.add(effect);
          if (effect instanceof Out.Ask<StandbyMessage, Tick, Event> request) {
            machine.handle(new In.Answered<>(request.exchange(), response), nowMs, out);
          }
        });
  }

  private long handOvers() {
    var handOver = new Out.Emit<>(new Event.NewServer(StandbyRole.DHT, STANDBY));
    return effects.stream().filter(handOver::equals).count();
  }

  private List<Advert> sent() {
    return effects.stream()
        .filter(Out.Ask.class::isInstance)
        .flatMap(
            effect -> ((Out.Ask<StandbyMessage, Tick, Event>) effect).question().items().stream())
        .map(item -> host.open(item.envelope()))
        .toList();
  }
}
