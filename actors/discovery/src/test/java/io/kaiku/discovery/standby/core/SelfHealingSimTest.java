package io.kaiku.discovery.standby.core;

import static io.kaiku.discovery.standby.core.RoleState.DRAINING;
import static io.kaiku.discovery.standby.core.RoleState.READY;
import static io.kaiku.discovery.standby.core.RoleState.SERVING;
import static io.kaiku.discovery.standby.core.StandbyNetwork.DRAIN_MS;
import static io.kaiku.discovery.standby.core.StandbyNetwork.REPLACEMENTS;
import static io.kaiku.discovery.standby.core.StandbyNetwork.SEED_REDIAL_MS;
import static io.kaiku.discovery.standby.core.StandbyNetwork.STEP_DOWN_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.standby.core.SelfHealing.Event;
import io.kaiku.discovery.standby.core.StandbyNetwork.Change;
import io.kaiku.discovery.standby.core.StandbyNetwork.Kind;
import io.kaiku.discovery.standby.core.StandbyNetwork.Node;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the time targets and the stability of self-healing with the default settings. */
class SelfHealingSimTest {
  /** The targets of the manual, from the moment at which the servers' connections close. */
  private static final long TAKEOVER_TARGET_MS = 15_000;

  private static final long CONNECTED_TARGET_MS = 17_000;

  private StandbyNetwork network;
  private List<Node> servers;
  private List<Node> standbys;
  private List<Node> clients;

  /** Starts a network in which only the two seeds connect the peers, unless a degree is given. */
  private void start(long seed, int standbyCount, int clientCount, int degree) {
    network = new StandbyNetwork(seed);
    servers = network.add(Kind.SERVER, 2);
    clients = new ArrayList<>(network.add(Kind.UNREACHABLE_STANDBY, 2));
    standbys = network.add(Kind.STANDBY, standbyCount);
    clients.addAll(network.add(Kind.CLIENT, clientCount));
    network.mesh(degree);
    run(20_000);
  }

  private void run(long ms) {
    network.sim.runForMs(ms);
  }

  private void assertServing(int count) {
    for (StandbyRole role : StandbyRole.values()) {
      assertThat(network.in(role, SERVING)).as("serving %s", role).hasSize(count);
    }
  }

  @Test
  void aNetworkWithoutStandbysIsSilent() {
    network = new StandbyNetwork(1);
    servers = network.add(Kind.SERVER, 2);
    network.add(Kind.CLIENT, 10);
    run(1_000);
    network.kill(servers);
    run(1_000);
    long steps = network.sim.stats().steps();
    run(600_000);

    assertThat(network.requests).isZero();
    assertThat(network.sim.stats().steps()).as("no timer fires").isEqualTo(steps);
  }

  @Test
  void noStandbyServesWhileOneServerIsAlive() {
    start(1, 3, 2, 0);
    network.kill(servers.subList(0, 1));
    run(StandbyRoster.TTL_MS + 60_000);

    assertThat(network.changes).extracting(Change::state).containsOnly(READY);
    assertThat(clients.getLast().machine.snapshot().adverts()).as("refreshed").hasSize(9);
  }

  @Test
  void exactlyTwoReachableStandbysTakeOverInTime() {
    SeedRunner.each(3, seed -> assertTakeover(seed, 4 * (int) seed, 3, (int) seed % 3));
  }

  @Test
  @Tag("long")
  void twoHundredStandbysDoNotStampede() {
    SeedRunner.each(2, seed -> assertTakeover(seed, 200, 100, 4 * ((int) seed % 2)));
  }

  private void assertTakeover(long seed, int standbyCount, int clientCount, int degree) {
    start(seed, standbyCount, clientCount, degree);
    network.kill(servers);
    run(StandbyNetwork.TAKEOVER_MS - 1);
    assertServing(0);
    run(TAKEOVER_TARGET_MS - StandbyNetwork.TAKEOVER_MS);
    assertServing(REPLACEMENTS);
    run(CONNECTED_TARGET_MS - TAKEOVER_TARGET_MS);

    for (StandbyRole role : StandbyRole.values()) {
      for (Node acting : network.in(role, SERVING)) {
        assertThat(acting.kind).isEqualTo(Kind.STANDBY);
        assertThat(clients).allMatch(client -> client.isConnectedTo(acting));
        assertThat(clients.getLast().newServers)
            .containsOnlyOnce(new Event.NewServer(role, acting.peer.id()));
      }
    }
    run(STEP_DOWN_MS + 5_000);
    for (StandbyRole role : StandbyRole.values()) {
      assertThat(network.count(role, SERVING)).as("takeovers").isEqualTo(REPLACEMENTS);
      assertThat(network.count(role, DRAINING)).isZero();
    }
  }

  @Test
  void aShortOutageCausesNoTakeover() {
    start(1, 4, 2, 2);
    for (int i = 0; i < 5; i++) {
      network.kill(servers);
      run(9_000);
      network.restart(servers);
      run(5_000);
    }

    assertThat(network.changes).noneMatch(change -> change.state().isActing());
  }

  @Test
  void aDeadReplacementIsReplacedAndDoesNotDisplaceItsSuccessorLater() {
    SeedRunner.each(
        3,
        seed -> {
          start(seed, 5, 3, 0);
          network.kill(servers);
          run(30_000);
          List<Node> first = network.in(StandbyRole.RELAY, SERVING);
          network.kill(first);
          run(TAKEOVER_TARGET_MS);
          assertServing(REPLACEMENTS);

          List<Node> second = network.in(StandbyRole.RELAY, SERVING);
          network.restart(first);
          run(2 * STEP_DOWN_MS);
          assertThat(network.in(StandbyRole.RELAY, SERVING)).isEqualTo(second);
          assertServing(REPLACEMENTS);
        });
  }

  @Test
  void standbysDrainAndStopWhenAServerIsBack() {
    start(1, 3, 3, 0);
    network.kill(servers);
    run(30_000);
    network.restart(servers.subList(0, 1));

    run(STEP_DOWN_MS - 1);
    assertServing(REPLACEMENTS);
    run(3_000);
    assertThat(network.in(StandbyRole.RELAY, DRAINING)).hasSize(REPLACEMENTS);
    run(DRAIN_MS - 5_000);
    assertThat(network.in(StandbyRole.RELAY, DRAINING)).hasSize(REPLACEMENTS);
    run(6_000);
    for (StandbyRole role : StandbyRole.values()) {
      assertThat(network.in(role, READY)).isEqualTo(standbys);
    }
  }

  @Test
  void usersAreLedToAServerThatTheyHaveNeverMet() {
    start(1, 2, 5, 0);
    network.kill(servers);
    run(30_000);
    Node server = network.add(Kind.UNLISTED_SERVER);
    network.sim.connect(server.peer, clients.getFirst().peer);
    run(STEP_DOWN_MS + 6_000);

    assertThat(network.in(StandbyRole.RELAY, DRAINING)).hasSize(REPLACEMENTS);
    assertThat(network.in(StandbyRole.SEED, SERVING)).hasSize(REPLACEMENTS);
    assertThat(clients).allMatch(client -> client.isConnectedTo(server));
    assertThat(clients.getLast().newServers)
        .contains(new Event.NewServer(StandbyRole.DHT, server.peer.id()));
  }

  @Test
  void aServerThatTheStandbysHaveNeverMetPreventsTheTakeover() {
    start(1, 3, 3, 0);
    Node server = network.add(Kind.UNLISTED_SERVER);
    run(SEED_REDIAL_MS + 2_000);
    assertThat(standbys).noneMatch(server::isConnectedTo);
    network.kill(servers);
    run(60_000);

    assertThat(network.count(StandbyRole.RELAY, SERVING)).isZero();
    assertThat(network.count(StandbyRole.DHT, SERVING)).isZero();
    assertThat(network.in(StandbyRole.SEED, SERVING)).hasSize(REPLACEMENTS);
  }

  @Test
  void aFlappingServerIsDamped() {
    start(1, 2, 0, 0);
    for (int i = 0; i < 8; i++) {
      network.kill(servers);
      run(30_000);
      assertServing(REPLACEMENTS);
      network.restart(servers);
      run(90_000);
    }

    assertThat(network.count(StandbyRole.RELAY, DRAINING)).as("step-downs").isEqualTo(REPLACEMENTS);
  }

  @Test
  void eachSideOfAPartitionGetsServersAndTheSurplusStepsDown() {
    start(1, 6, 4, 2);
    network.kill(servers);
    network.sim.partition(peer -> peer.index() % 2 == 0);
    run(30_000);
    assertServing(2 * REPLACEMENTS);

    network.sim.heal();
    run(STEP_DOWN_MS + 5_000);
    assertServing(REPLACEMENTS);
  }

  @Test
  void aStandbyThatIsCutOffDoesNotTakeOver() {
    start(1, 2, 2, 0);
    network.sim.partition(peer -> peer == standbys.getFirst().peer);
    run(120_000);

    assertThat(network.changes).extracting(Change::state).containsOnly(READY);
  }

  @Test
  void aPeerThatRestartsAfterItsAdvertsHaveExpiredRejoinsThroughAStandby() {
    start(1, 3, 1, 0);
    Node client = clients.getLast();
    network.kill(List.of(client));
    network.kill(servers);
    run(StandbyRoster.TTL_MS + 1_000);
    network.restart(List.of(client));
    run(3_000);

    assertThat(network.in(StandbyRole.SEED, SERVING))
        .hasSize(REPLACEMENTS)
        .allMatch(client::isConnectedTo);
  }

  @Test
  @Tag("long")
  void theTrafficPerPeerHardlyGrowsWithTheNumberOfStandbys() {
    assertThat(requestsPerPeer(100)).isLessThan(2 * requestsPerPeer(10));
  }

  private double requestsPerPeer(int standbyCount) {
    start(1, standbyCount, 100 - standbyCount, 4);
    long before = network.requests;
    run(2 * StandbyRoster.REFRESH_MS);
    return (network.requests - before) / 104.0;
  }

  @Test
  void randomFaultsEndInTheRightState() {
    SeedRunner.each(1, this::assertConverges);
  }

  @Test
  @Tag("long")
  void manyRandomFaultsEndInTheRightState() {
    SeedRunner.each(30, this::assertConverges);
  }

  private void assertConverges(long seed) {
    start(seed, 3 + (int) (seed % 10), 3, 2);
    var random = network.random;
    network.sim.detectAfterMs(random.nextLong(8_000));
    List<Node> mortal = new ArrayList<>(standbys);
    mortal.addAll(servers);
    for (int fault = 0; fault < 12; fault++) {
      List<Node> one = List.of(mortal.get(random.nextInt(mortal.size())));
      int modulus = 2 + random.nextInt(3);
      switch (random.nextInt(6)) {
        case 0 -> network.kill(servers);
        case 1 -> network.kill(one);
        case 2 -> network.restart(one);
        case 3 -> network.kill(network.in(StandbyRole.RELAY, SERVING));
        case 4 -> {
          network.sim.heal();
          network.sim.partition(peer -> peer.index() % modulus == 0);
        }
        default -> network.sim.heal();
      }
      run(random.nextLong(30_000));
    }
    network.sim.heal();
    network.restart(standbys);
    network.mesh(1);
    boolean hasServer = servers.stream().anyMatch(server -> server.peer.alive());
    run(4 * STEP_DOWN_MS + DRAIN_MS + 60_000);

    assertServing(hasServer ? 0 : REPLACEMENTS);
    assertThat(network.changes).allMatch(change -> change.node().kind == Kind.STANDBY);
    int changes = network.changes.size();
    run(StandbyRoster.REFRESH_MS);
    assertThat(network.changes).as("changes in a calm network").hasSize(changes);
  }
}
