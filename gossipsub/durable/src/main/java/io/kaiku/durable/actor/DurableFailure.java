package io.kaiku.durable.actor;

/** An operation on a durable topic has failed. */
public final class DurableFailure extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final Kind kind;
  private final boolean isDenied;

  /** What the failure means for the caller. */
  public enum Kind {
    /** The event was not sent, and will never be delivered. */
    NOT_STORED,
    /** The event was sent but not acknowledged. */
    OUTCOME_UNKNOWN,
    /** The keepers refuse a reader or a request, or do not respond. */
    UNAVAILABLE,
    /** The subscription does not exist. */
    NOT_FOUND,
    /** The peer has stopped. */
    STOPPED
  }

  public DurableFailure(Kind kind, String cause) {
    this(kind, cause, false);
  }

  DurableFailure(Kind kind, String cause, boolean isDenied) {
    super(cause, null, false, false);
    this.kind = kind;
    this.isDenied = isDenied;
  }

  static DurableFailure stopped() {
    return new DurableFailure(Kind.STOPPED, "the peer has stopped");
  }

  public Kind kind() {
    return kind;
  }

  /** Returns whether an access list of the topic is the cause. */
  public boolean isDenied() {
    return isDenied;
  }
}
