package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.MalformedException;
import java.util.List;

/**
 * What a peer trusts by its own settings. No message can change it.
 *
 * @param administrators the services that may sign the policy
 */
public record TrustRules(Authorities authorities, String network, List<String> administrators) {

  /**
   * Checks that an administrator has signed a policy for this network. The certificate must have
   * been valid at the time of signing, because a policy outlives it.
   */
  public void checkSigner(SignedPolicy signed) throws MalformedException {
    var unused = validateSigner(signed, Long.MAX_VALUE);
  }

  /**
   * Does the same, requires that the CA has become valid by now, and returns the signer's chain.
   */
  Authorities.Validated validateSigner(SignedPolicy signed, long nowMs) throws MalformedException {
    Authorities.Validated chain = authorities.validate(signed.chain(), signed.version(), nowMs);
    if (!administrators.contains(signed.signer())) {
      throw new MalformedException(
          "the policy is signed by "
              + signed.signer()
              + ", but kaiku.trust.administrators allows only "
              + String.join(", ", administrators));
    }
    Certified.requireNetwork("the policy", signed.network(), network);
    if (signed.revocationBy(signed.policy()) != null) {
      throw new MalformedException(
          "the policy revokes its own signer; sign it with another certificate");
    }
    return chain;
  }
}
