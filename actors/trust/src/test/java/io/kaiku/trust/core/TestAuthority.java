package io.kaiku.trust.core;

import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import java.nio.ByteBuffer;
import java.util.List;

/** The CA of a network whose clock starts at {@link #NOW}. */
final class TestAuthority {
  static final long NOW = 1_800_000_000_000L;
  static final long DAY = 86_400_000;
  static final String NETWORK = "shop";

  final CertificateAuthority ca = CertificateAuthority.create(NOW - 10 * DAY, NOW + 100 * DAY);
  final ServiceCertificate admin = issue("admin");

  static Identity identity(int number) {
    return Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array()));
  }

  ServiceCertificate issue(String service) {
    return ca.issue(service, List.of(), NOW - DAY, NOW + DAY);
  }

  TrustRules rules() {
    return new TrustRules(new Authorities(ca.root().chain()), NETWORK, List.of("admin"));
  }

  TrustState newState() {
    return new TrustState(rules(), null, (denial, isEnforced) -> {});
  }

  SignedPolicy policy(String text, long version) throws MalformedException {
    return policy(text, admin, NETWORK, version);
  }

  static SignedPolicy policy(String text, Certified.Signer signer, String network, long version)
      throws MalformedException {
    return SignedPolicy.open(
        SignedPolicy.sign(Policy.parse(Bytes.utf8(text)), signer, network, version));
  }
}
