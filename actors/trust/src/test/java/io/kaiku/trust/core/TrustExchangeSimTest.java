package io.kaiku.trust.core;

import static io.kaiku.trust.core.TestAuthority.NETWORK;
import static io.kaiku.trust.core.TestAuthority.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.Loss;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.Topology;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.TrustExchange.Command;
import io.kaiku.trust.core.TrustExchange.Event;
import io.kaiku.trust.core.TrustExchange.Timer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Spreads policies and credentials over links with round trips of 60 to 100 ms. */
class TrustExchangeSimTest {
  private static final TestAuthority CA = new TestAuthority();
  private static final ServiceCertificate BILLING = CA.issue("billing");

  private final List<TrustState> states = new ArrayList<>();
  private Supplier<TrustState> newState = CA::newState;
  private SimNetwork<Command, TrustMessage, Timer, Event> network;

  /**
   * Starts peers that have admitted their neighbours.
   *
   * @param certified the number of peers with a credential. The others are listed members, because
   *     each peer verifies each credential
   */
  private void start(long seed, int size, int certified) throws MalformedException {
    Map<PeerId, TrustState> byPeer = new HashMap<>();
    network =
        SimNetwork.<Command, TrustMessage, Timer, Event>seeded(
                seed,
                (self, random) -> new TrustExchange(self, byPeer.get(self), nowMs -> NOW + nowMs))
            .latency(Latency.uniform(30, 50));
    for (int i = 0; i < size; i++) {
      Identity identity = TestAuthority.identity(i);
      states.add(newState.get());
      if (i < certified) {
        states.get(i).acceptOwn(Credential.issue(identity, BILLING, NETWORK, NOW), NOW);
      }
      byPeer.put(identity.peerId(), states.get(i));
      network.command(network.add(identity.peerId()), Command.START);
    }
    var members =
        network.peers().stream().skip(certified).map(peer -> peer.id()).collect(Collectors.toSet());
    states.forEach(state -> state.setMembers(members));
    network.wire(Topology.randomRegular(6));
    network.runForMs(3_000);
  }

  private long apply(String text) throws MalformedException {
    long version = NOW + network.nowMs();
    states.getFirst().acceptPolicy(CA.policy(text, version), version);
    network.command(network.peer(0), Command.CHANGED);
    return version;
  }

  private long having(long version) {
    return states.stream().filter(state -> state.policyVersion() == version).count();
  }

  @Test
  void aRevocationReaches200PeersWithinFiveSecondsAndTheCutOffOnesOnTheirReturn()
      throws MalformedException {
    start(1, 200, 2);
    PeerId revoked = network.peer(1).id();
    assertThat(states).allMatch(state -> state.authorizer().admits(revoked));
    long first = apply("billing may consume orders");
    assertThat(network.runUntil(() -> having(first) == 200, 5_000)).isTrue();

    network.partition(peer -> peer.index() < 160);
    long second = apply("revoke peer " + revoked);
    network.runForMs(5_000);
    assertThat(having(second)).as("all on this side but the revoked peer").isEqualTo(159);

    network.runForMs(60_000);
    network.heal();
    network.peers().stream()
        .skip(160)
        .forEach(peer -> network.connect(peer, network.peer(peer.index() - 150)));
    assertThat(network.runUntil(() -> having(second) == 199, 5_000)).isTrue();
    assertThat(states).filteredOn(state -> state.authorizer().admits(revoked)).hasSize(1);
  }

  @Test
  void aLostRevocationIsRepeatedWithinTenSeconds() throws MalformedException {
    start(1, 12, 12);
    network.loss(Loss.rate(1));
    long version = apply("revoke service other");
    network.runForMs(3_000);
    network.loss(Loss.rate(0));

    assertThat(network.runUntil(() -> having(version) == 12, 7_000)).isTrue();
  }

  /** The first peer verifies each credential for all others, which would repeat the same work. */
  @Test
  @Tag("long")
  void aThousandPeersJoinAtOnceAndARevocationReachesThemAll() throws MalformedException {
    Map<Bytes, Credential> verified = new HashMap<>();
    newState =
        () ->
            new TrustState(CA.rules(), null, (denial, isEnforced) -> {}) {
              @Override
              Credential verify(Bytes encoded, long nowMs) throws MalformedException {
                if (!verified.containsKey(encoded)) {
                  verified.put(encoded, super.verify(encoded, nowMs));
                }
                return verified.get(encoded);
              }
            };
    start(1, 1_000, 1_000);
    assertThat(
            network.runUntil(
                () -> states.stream().allMatch(state -> state.credentials.latest() == 1_000),
                7_000))
        .isTrue();

    PeerId revoked = network.peer(1).id();
    long version = apply("revoke peer " + revoked);
    assertThat(network.runUntil(() -> having(version) == 999, 10_000)).isTrue();
    assertThat(states).filteredOn(state -> state.authorizer().admits(revoked)).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void lostMessagesAreRepaired(long seed) throws MalformedException {
    start(seed, 12, 12);
    network.loss(Loss.rate(0.3));
    long version = apply("");
    states
        .get(5)
        .acceptOwn(Credential.issue(TestAuthority.identity(5), BILLING, NETWORK, NOW + 7), NOW);
    network.command(network.peer(5), Command.CHANGED);

    assertThat(
            network.runUntil(
                () ->
                    having(version) == 12
                        && states.stream()
                            .allMatch(
                                state ->
                                    state.credentialOf(network.peer(5).id()).issuedMs() == NOW + 7),
                300_000))
        .isTrue();
  }
}
