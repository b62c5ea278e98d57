package io.kaiku.trust.core;

import static io.kaiku.trust.core.TestAuthority.DAY;
import static io.kaiku.trust.core.TestAuthority.NETWORK;
import static io.kaiku.trust.core.TestAuthority.NOW;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.text.Pem;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.trust.ServiceCertificate;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which credentials and policies a peer accepts, and what it tells the others. */
class TrustStateTest {
  private static final TestAuthority CA = new TestAuthority();
  private static final TestAuthority FOREIGN = new TestAuthority();
  private static final Identity PEER = TestAuthority.identity(1);
  private static final ServiceCertificate BILLING = CA.issue("billing");

  private final TrustState state = CA.newState();

  private static Bytes credential(ServiceCertificate certificate) {
    return Credential.issue(PEER, certificate, NETWORK, NOW);
  }

  private TrustMessage responseTo(Bytes credential) {
    return Handshake.respond(
        state, Bytes.utf8("own"), PEER.peerId(), Handshake.request(CA.newState(), credential), NOW);
  }

  private void assertRefused(Bytes credential, String reason) {
    TrustMessage response = responseTo(credential);

    assertThat(response.refusal()).contains(reason);
    assertThat(response.credentials()).isEmpty();
    assertThat(response.policy().isEmpty()).isTrue();
    assertThat(state.authorizer().admits(PEER.peerId())).isFalse();
  }

  @Test
  void aValidCredentialNamesItsPeerUntilItExpires() throws MalformedException {
    state.acceptPolicy(CA.policy("", NOW), NOW);

    assertThat(responseTo(credential(BILLING)).policy()).isEqualTo(state.policy().encoded());
    state.expire(NOW + Credential.LIFETIME_MS - 1);
    assertThat(state.authorizer().serviceOf(PEER.peerId())).isEqualTo("billing");
    state.expire(NOW + Credential.LIFETIME_MS);
    assertThat(state.authorizer().admits(PEER.peerId())).isFalse();
  }

  @Test
  void eachBadCredentialIsRefusedWithItsCause() throws MalformedException {
    state.acceptPolicy(CA.policy("", NOW), NOW);

    assertRefused(credential(CA.ca.issue("old", List.of(), NOW - DAY, NOW)), "of old expired at");
    assertRefused(
        credential(CA.ca.issue("new", List.of(), NOW + DAY, NOW + 2 * DAY)), "not valid before");
    assertRefused(credential(FOREIGN.issue("billing")), "not signed by a trusted CA");
    assertRefused(Bytes.wrap(new byte[Credential.MAX_BYTES + 1]), "at most");
    assertRefused(Bytes.utf8("-----BEGIN CERTIFICATE-----"), "ends early");
    assertRefused(
        Credential.issue(TestAuthority.identity(2), BILLING, NETWORK, NOW), "belongs to the peer");
    assertRefused(Credential.issue(PEER, BILLING, "staging", NOW), "staging");
    assertRefused(Credential.issue(PEER, BILLING, NETWORK, NOW - 3_600_000), "expired at");
    assertRefused(Credential.issue(PEER, BILLING, NETWORK, NOW + 600_000), "in the future");
    assertRefused(credential(new ServiceCertificate(BILLING.chain(), CA.admin.key())), "signature");
  }

  @Test
  void aServiceCannotClaimThePeerOfAnother() throws MalformedException {
    Bytes statement = Certified.decode(credential(BILLING)).payload();

    assertRefused(
        Certified.seal(CA.issue("other"), "kaiku-service-credential", statement),
        "for another certificate");
  }

  @Test
  void aRevocationDropsTheCredentialAndRefusesItLater() throws MalformedException {
    state.setMembers(Set.of(PEER.peerId())); // The list must not admit it instead.
    long version = NOW;
    for (String revoked :
        List.of(
            "service billing",
            "certificate " + Certificates.serialOf(BILLING.chain().getFirst()),
            "peer " + PEER.peerId())) {
      state.acceptPolicy(CA.policy("", version++), NOW);
      assertThat(responseTo(credential(BILLING)).refusal()).isEmpty();

      state.acceptPolicy(CA.policy("revoke " + revoked, version++), NOW);

      assertRefused(credential(BILLING), "has revoked");
    }
  }

  @Test
  void aForgedOrReplayedPolicyChangesNothing() throws MalformedException {
    ServiceCertificate stolen = CA.issue("admin");
    SignedPolicy current =
        CA.policy("revoke certificate " + Certificates.serialOf(stolen.chain().getFirst()), NOW);
    state.acceptPolicy(current, NOW);

    assertThat(state.acceptPolicy(CA.policy("* may publish *", NOW - 1), NOW)).isFalse();
    assertPolicyRefused(BILLING, NETWORK, NOW + 1, "allows only admin");
    assertPolicyRefused(FOREIGN.admin, NETWORK, NOW + 1, "not signed by a trusted CA");
    assertPolicyRefused(stolen, NETWORK, NOW + 1, "has revoked");
    assertPolicyRefused(CA.admin, "staging", NOW + 1, "staging");
    assertPolicyRefused(CA.admin, NETWORK, NOW + 600_000, "in the future");
    assertPolicyRefused(
        new ServiceCertificate(CA.admin.chain(), BILLING.key()), NETWORK, NOW + 1, "signature");
    assertThat(state.policy()).isSameAs(current);
  }

  private void assertPolicyRefused(
      ServiceCertificate signer, String network, long version, String reason) {
    assertThatThrownBy(
            () -> state.acceptPolicy(TestAuthority.policy("", signer, network, version), NOW))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void aPolicyOutlivesTheCertificateThatHasSignedIt() throws MalformedException {
    assertThat(state.acceptPolicy(CA.policy("", NOW), NOW + 50 * DAY)).isTrue();
  }

  @Test
  void retiringACaDropsOnlyItsOwnCredentials() throws MalformedException {
    Identity renewed = TestAuthority.identity(2);
    var both = Stream.of(CA, FOREIGN).map(one -> one.ca.root().chain().getFirst()).toList();
    state.setRules(new TrustRules(new Authorities(both), NETWORK, List.of("admin")), NOW);
    state.acceptCredential(credential(BILLING), NOW);
    state.acceptCredential(Credential.issue(renewed, FOREIGN.issue("billing"), NETWORK, NOW), NOW);

    state.setRules(FOREIGN.rules(), NOW);

    assertThat(state.authorizer().admits(PEER.peerId())).isFalse();
    assertThat(state.authorizer().admits(renewed.peerId())).isTrue();
  }

  /** The sample has a CA, a stored policy and a credential. It must never be regenerated. */
  @Test
  void theFirstFormatStaysReadable() throws Exception {
    Bytes file;
    try (var sample = getClass().getResourceAsStream("format-1.pem")) {
      file = Bytes.wrap(sample.readAllBytes());
    }
    var authorities = new Authorities(CertificateFiles.parse(file));
    state.setRules(new TrustRules(authorities, NETWORK, List.of("admin")), NOW);

    state.acceptPolicy(SignedPolicy.parsePem(file), NOW);
    state.acceptCredential(Pem.parse(file).getLast().content(), NOW);

    assertThat(state.policy().policy().text().utf8()).isEqualTo("billing may consume orders\n");
    assertThat(state.authorizer().serviceOf(TestAuthority.identity(0).peerId())).isEqualTo("admin");
  }

  /** Some changes, such as the order of fields, leave the meaning as it is. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void mutatedInputIsRefusedOrMeansTheSame(long seed) throws MalformedException {
    var random = new Random(seed);
    Bytes credential = credential(BILLING);
    SignedPolicy policy = CA.policy("billing may consume orders", NOW);
    Bytes message = Handshake.request(state, credential).withPolicy(policy.encoded()).encode();
    int refused = 0;
    for (int i = 0; i < 1_500; i++) {
      TrustState fresh = CA.newState();
      try {
        if (i % 3 == 0) {
          assertThat(fresh.verifyOf(PEER.peerId(), mutate(credential, random), NOW).service())
              .isEqualTo("billing");
        } else if (i % 3 == 1) {
          fresh.acceptPolicy(SignedPolicy.open(mutate(policy.encoded(), random)), NOW);
          assertThat(fresh.policy().policy().text()).isEqualTo(policy.policy().text());
        } else {
          TrustMessage decoded = TrustMessage.decode(mutate(message, random));
          assertThat(TrustMessage.decode(decoded.encode())).isEqualTo(decoded);
        }
      } catch (MalformedException e) {
        assertThat(e.getMessage()).isNotEmpty();
        refused++;
      }
    }
    assertThat(refused).isGreaterThan(950);
  }

  private static Bytes mutate(Bytes valid, Random random) {
    byte[] bytes = valid.toArray();
    for (int changes = 1 + random.nextInt(3); changes > 0; changes--) {
      bytes[random.nextInt(bytes.length)] ^= (byte) (1 + random.nextInt(255));
    }
    return Bytes.wrap(
        random.nextInt(8) == 0 ? Arrays.copyOf(bytes, random.nextInt(2 * bytes.length)) : bytes);
  }
}
