package io.kaiku.kernel.access;

/**
 * The reason why a peer or a service lacks a permission.
 *
 * @param subject the name of the service, or the PeerId of a peer that has none
 */
public record Denial(Kind kind, String subject, Permission permission) {

  /** The cause of a denial. */
  public enum Kind {
    /** An access list excludes the peer. */
    UNLISTED,
    /** The deciding peer has not received a policy. */
    NO_POLICY,
    /** The deciding peer has no valid credential of the peer, which may still be on its way. */
    UNIDENTIFIED,
    /** No line of the policy grants it. */
    NOT_GRANTED
  }

  /** Returns whether the denial may end once the first policy or the peer's credential arrives. */
  public boolean isTemporary() {
    return kind == Kind.NO_POLICY || kind == Kind.UNIDENTIFIED;
  }

  /** Returns a sentence that names the missing right. */
  public String text() {
    String refusal = subject + " may not " + permission;
    return switch (kind) {
      case UNLISTED -> refusal + ", because it is not on the access list";
      case NO_POLICY ->
          refusal + ", because no policy has arrived yet; apply one with `kaiku policy apply`";
      case UNIDENTIFIED -> refusal + ", because no valid certificate of that peer is known";
      case NOT_GRANTED ->
          ServiceNames.isShared(subject)
              ? refusal
                  + ": other services may have that name too, so grant it nothing, and issue a"
                  + " certificate whose first DNS name is the service's own"
              : refusal + ": the policy lacks '" + subject + " may " + permission + "'";
    };
  }
}
