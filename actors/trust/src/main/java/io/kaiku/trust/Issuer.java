package io.kaiku.trust;

import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.core.SignedPolicy;
import java.security.cert.X509Certificate;
import java.util.List;

/**
 * What the founder of a network needs to make its tickets.
 *
 * @param trusted the certificates of all CAs of the network
 * @param policy the newest policy that the founder knows
 */
record Issuer(CertificateAuthority authority, List<X509Certificate> trusted, SignedPolicy policy) {
  private static final String FOUNDING_POLICY =
      """
      *, @members may publish, create, call, serve *
      *, @members may consume * as *
      keeper may keep, manage *
      keeper, border may serve kaiku.border
      admin may manage *
      """;

  /** Creates the CA and the first policy of a network. */
  static Issuer found(String network) {
    CertificateAuthority authority = CertificateAuthority.createTimeless();
    try {
      Policy policy = Policy.parse(Bytes.utf8(FOUNDING_POLICY));
      return new Issuer(
          authority,
          authority.root().chain(),
          sign(authority, policy, network, Math.max(1, PeerTrust.timeMs())));
    } catch (MalformedException e) {
      throw new IllegalStateException("the founding policy is invalid", e);
    }
  }

  ServiceCertificate certify(String service) {
    return authority.issueTimeless(service);
  }

  /** Returns the successor of the policy, which also admits the peers without a certificate. */
  SignedPolicy opened() {
    // The version in between is that of the closed policy in the tickets.
    return sign(true, policy.version() + 2);
  }

  /**
   * Returns the text of a ticket.
   *
   * @param openUntilMs until when its holder starts with a policy that admits anyone
   */
  String ticket(ServiceCertificate certificate, List<String> seeds, long openUntilMs) {
    return policy.policy().admitsAnyone()
        ? Ticket.format(
            seeds, certificate, trusted, sign(false, policy.version() - 1), policy, openUntilMs)
        : Ticket.format(seeds, certificate, trusted, policy, null, 0);
  }

  private SignedPolicy sign(boolean admitsAnyone, long version) {
    return sign(
        authority, PolicyText.admitting(policy.policy(), admitsAnyone), policy.network(), version);
  }

  private static SignedPolicy sign(
      CertificateAuthority by, Policy text, String network, long version) {
    try {
      return SignedPolicy.open(
          SignedPolicy.sign(
              text, by.issueTimeless(NetworkDirectory.ADMINISTRATOR), network, version));
    } catch (MalformedException e) {
      throw new IllegalArgumentException("no policy can be signed: " + e.getMessage(), e);
    }
  }
}
