package io.kaiku.trust.core;

import static io.kaiku.trust.core.TestAuthority.DAY;
import static io.kaiku.trust.core.TestAuthority.NETWORK;
import static io.kaiku.trust.core.TestAuthority.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.Topology;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.TrustExchange.Command;
import io.kaiku.trust.core.TrustExchange.Event;
import io.kaiku.trust.core.TrustExchange.Timer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Under certificates that never expire, nothing depends on the agreement of clocks. */
class TimelessTrustTest {
  private static final CertificateAuthority CA = CertificateAuthority.createTimeless();
  private static final ServiceCertificate ADMIN = CA.issueTimeless("admin");
  private static final PeerId PEER = TestAuthority.identity(1).peerId();
  private static final long YEAR = 365 * DAY;

  private static TrustRules rulesOf(CertificateAuthority ca) {
    return new TrustRules(new Authorities(ca.root().chain()), NETWORK, List.of("admin"));
  }

  private static TrustState newState() {
    return new TrustState(rulesOf(CA), null, (denial, isEnforced) -> {});
  }

  private static Bytes credential(int peer, long clockMs) {
    return Credential.issue(TestAuthority.identity(peer), ADMIN, NETWORK, clockMs);
  }

  @ParameterizedTest
  @ValueSource(longs = {-50, -1, 1, 100})
  void aCredentialAndAPolicyFromAnotherYearAreAccepted(long years) throws MalformedException {
    TrustState state = newState();
    long clockMs = NOW + years * YEAR;

    TrustMessage request = Handshake.request(newState(), credential(1, clockMs));
    assertThat(Handshake.respond(state, Bytes.EMPTY, PEER, request, NOW).refusal()).isEmpty();
    assertThat(state.acceptPolicy(TestAuthority.policy("", ADMIN, NETWORK, clockMs), NOW)).isTrue();

    state.expire(NOW + Credential.LIFETIME_MS - 1);
    assertThat(state.authorizer().admits(PEER)).isTrue();
    state.expire(NOW + Credential.LIFETIME_MS);
    assertThat(state.authorizer().admits(PEER)).isFalse();
  }

  @Test
  void aCredentialDoesNotOutlastAClockThatIsSetBack() throws MalformedException {
    TrustState state = newState();
    state.acceptCredential(credential(1, NOW), NOW);

    state.expire(NOW - YEAR);

    assertThat(state.credentialOf(PEER)).isNull();
  }

  @Test
  void theLastPossibleVersionDoesNotBlockThePolicyOfANewCa() throws MalformedException {
    TrustState state = newState();
    state.acceptPolicy(TestAuthority.policy("", ADMIN, NETWORK, Authorities.NEVER_MS - 1), NOW);
    CertificateAuthority next = CertificateAuthority.createTimeless();

    state.setRules(rulesOf(next), NOW);

    SignedPolicy policy = TestAuthority.policy("", next.issueTimeless("admin"), NETWORK, NOW);
    assertThat(state.acceptPolicy(policy, NOW)).isTrue();
  }

  /** The peers drop ended credentials at different moments, and offer each other what they hold. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void theCredentialOfAStoppedPeerSpreadsAndEndsEverywhere(long seed) throws MalformedException {
    Map<PeerId, TrustState> states = new LinkedHashMap<>();
    Map<PeerId, Long> clocks = new LinkedHashMap<>();
    var network =
        SimNetwork.<Command, TrustMessage, Timer, Event>seeded(
                seed,
                (self, random) ->
                    new TrustExchange(self, states.get(self), nowMs -> clocks.get(self) + nowMs))
            .latency(Latency.uniform(30, 50));
    for (int i = 2; i < 10; i++) {
      PeerId peer = TestAuthority.identity(i).peerId();
      states.put(peer, newState());
      clocks.put(peer, NOW + (i - 5) * YEAR);
      network.command(network.add(peer), Command.START);
    }
    PeerId first = network.peer(0).id();
    long earlierMs = clocks.get(first) - Credential.LIFETIME_MS + 100_000;
    states.get(first).acceptCredential(credential(1, NOW), earlierMs);
    network.wire(Topology.randomRegular(4));

    network.runForMs(5_000);
    assertThat(states.values()).allMatch(state -> state.authorizer().admits(PEER));

    for (int step = 0; step < 60; step++) {
      network.runForMs(5_000);
      PeerId peer = network.peer(step % states.size()).id();
      states.get(peer).expire(clocks.get(peer) + network.nowMs());
    }
    assertThat(states.values()).noneMatch(state -> state.authorizer().admits(PEER));
  }
}
