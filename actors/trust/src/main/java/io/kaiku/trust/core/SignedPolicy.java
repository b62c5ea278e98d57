package io.kaiku.trust.core;

import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.text.Pem;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.trust.proto.PolicyMessage;
import java.security.cert.X509Certificate;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A policy whose signature matches its certificate. {@link TrustRules} decides whether the
 * certificate belongs to an administrator.
 *
 * @param version the time of signing, in milliseconds since 1970. A higher one replaces a lower one
 * @param signer the service name in the certificate
 */
public record SignedPolicy(
    Policy policy,
    String network,
    long version,
    String signer,
    List<X509Certificate> chain,
    Bytes encoded) {

  /** The size limit of the encoded form. */
  public static final int MAX_BYTES = Policy.MAX_BYTES + Credential.MAX_BYTES;

  private static final String DOMAIN = "kaiku-policy";
  private static final String PEM_LABEL = "KAIKU POLICY";
  private static final int FORMAT = 1;

  /**
   * Signs a policy, and returns its encoded form.
   *
   * @throws MalformedException if a word of the policy has no effect
   */
  public static Bytes sign(Policy policy, Certified.Signer signer, String network, long version)
      throws MalformedException {
    policy.requireSignable();
    var message =
        PolicyMessage.newBuilder()
            .setFormat(FORMAT)
            .setNetwork(network)
            .setVersion(version)
            .setText(ProtoBytes.toByteString(policy.text()))
            .build();
    return Certified.seal(signer, DOMAIN, ProtoBytes.encode(message));
  }

  /** Decodes a policy, and verifies its signature but not its chain. */
  public static SignedPolicy open(Bytes encoded) throws MalformedException {
    Certified certified = Certified.decode(encoded);
    certified.verify(DOMAIN);
    PolicyMessage message =
        TrustLimits.POLICY_MESSAGE.parse(certified.payload(), PolicyMessage.parser());
    if (message.getFormat() != FORMAT) {
      throw new MalformedException("the policy has the format of a later release");
    }
    if (message.getVersion() <= 0) {
      throw new MalformedException("the policy has no version");
    }
    return new SignedPolicy(
        Policy.parse(ProtoBytes.fromByteString(message.getText())),
        message.getNetwork(),
        message.getVersion(),
        Certificates.serviceOf(certified.chain().getFirst()),
        certified.chain(),
        encoded.compact());
  }

  /** Opens the content of a file that has the form of {@link #toPem}. */
  public static SignedPolicy parsePem(Bytes file) throws MalformedException {
    List<Pem> blocks =
        Pem.parse(file).stream().filter(block -> block.label().equals(PEM_LABEL)).toList();
    if (blocks.size() != 1) {
      throw new MalformedException(
          blocks.isEmpty() ? "it is not a signed policy" : "it contains several policies");
    }
    return open(blocks.getFirst().content());
  }

  /**
   * Returns whether its signer's certificate never expires, so that no clock limits its version.
   */
  boolean isTimeless() {
    return Chains.endMs(chain.getFirst()) >= Authorities.NEVER_MS;
  }

  /** Returns the form in which it is stored. */
  public String toPem() {
    return Pem.format(PEM_LABEL, encoded);
  }

  /**
   * Returns a message if {@code other} revokes the service or the certificate that has signed this
   * policy, or else null.
   */
  @Nullable String revocationBy(Policy other) {
    return Credential.revocationBy(other, signer, chain.getFirst().getSerialNumber().abs());
  }

  @Override
  public String toString() {
    return "the policy of " + Authorities.format(version) + " by " + signer;
  }
}
