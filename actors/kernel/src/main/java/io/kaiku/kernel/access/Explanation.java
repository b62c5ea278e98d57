package io.kaiku.kernel.access;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;

/** Whether a policy grants a permission, with a sentence that says why. */
public record Explanation(boolean isGranted, String text) {

  /**
   * Explains a decision.
   *
   * @param subject a service name, or the PeerId of a listed member without a certificate
   * @throws MalformedException if the subject is neither
   */
  public static Explanation of(Policy policy, String subject, Permission wanted)
      throws MalformedException {
    Rights rights;
    boolean isRevoked;
    if (Policy.PEER_ID.matcher(subject).matches()) {
      PeerId peer = PeerId.parse(subject);
      rights = Rights.ofNameless(policy, rule -> rule.isForMembers || rule.peers.contains(peer));
      isRevoked = policy.revokes(peer);
    } else if (ServiceNames.isValid(subject)) {
      rights = Rights.ofNode(policy, subject);
      isRevoked = policy.revokes(subject);
    } else {
      throw new MalformedException("'" + subject + "' is invalid: " + ServiceNames.SYNTAX);
    }
    if (isRevoked) {
      return new Explanation(
          false, subject + " may not " + wanted + ", because the policy has revoked it");
    }
    Rule rule = rights.ruleFor(wanted);
    if (rule == null && rights.impliesForOwners(wanted)) {
      return new Explanation(
          true, subject + " may " + wanted + ", which follows from its name or its other rights");
    }
    return rule != null
        ? new Explanation(
            true, subject + " may " + wanted + ", by line " + rule.line + ": " + rule.text)
        : new Explanation(
            false,
            new Denial(Denial.Kind.NOT_GRANTED, subject, wanted).text()
                + (policy.isAudit() ? "; in audit mode, that is only logged" : ""));
  }
}
