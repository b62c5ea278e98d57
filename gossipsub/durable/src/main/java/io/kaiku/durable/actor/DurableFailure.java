package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.kernel.error.Causes;
import org.jspecify.annotations.Nullable;

/** An operation on a durable topic has failed. */
public final class DurableFailure extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final Kind kind;
  private final boolean isDenied;
  private final boolean isRefused;

  /** What the failure means for the caller. */
  public enum Kind {
    /** The event was not sent, and will never be delivered. */
    NOT_STORED,
    /** The event was sent but not acknowledged. */
    OUTCOME_UNKNOWN,
    /** The keepers refuse a reader or a request, or do not respond. */
    UNAVAILABLE,
    /** The subscription or the topic does not exist. */
    NOT_FOUND,
    /** The peer has stopped. */
    STOPPED
  }

  public DurableFailure(Kind kind, String cause) {
    this(kind, cause, false);
  }

  public DurableFailure(Kind kind, String cause, boolean isDenied) {
    this(kind, cause, isDenied, false, null);
  }

  private DurableFailure(
      Kind kind, String cause, boolean isDenied, boolean isRefused, @Nullable Throwable origin) {
    super(cause, origin, false, false);
    this.isRefused = isRefused;
    this.kind = kind;
    this.isDenied = isDenied;
  }

  static DurableFailure of(CatalogueReply.Outcome outcome, String cause) {
    return new DurableFailure(
        outcome == CatalogueReply.Outcome.NOT_FOUND ? Kind.NOT_FOUND : Kind.UNAVAILABLE,
        cause,
        outcome == CatalogueReply.Outcome.DENIED,
        outcome == CatalogueReply.Outcome.REFUSED || outcome == CatalogueReply.Outcome.UNORDERED,
        null);
  }

  /** Returns a failure that {@linkplain #isRefused a repetition would have too}. */
  public static DurableFailure refused(Kind kind, String cause) {
    return new DurableFailure(kind, cause, false, true, null);
  }

  /** Returns a copy that has the exception of a backend as its cause. */
  public DurableFailure causedBy(Throwable origin) {
    return new DurableFailure(kind, Causes.describe(this), isDenied, isRefused, origin);
  }

  static DurableFailure interrupted() {
    return new DurableFailure(
        Kind.UNAVAILABLE, "the request was interrupted, and may have taken effect");
  }

  public static DurableFailure stopped() {
    return new DurableFailure(Kind.STOPPED, "the peer has stopped");
  }

  public Kind kind() {
    return kind;
  }

  /**
   * Returns whether the request cannot be carried out as it is, so that repeating it is useless.
   */
  public boolean isRefused() {
    return isRefused;
  }

  /** Returns whether an access list of the topic is the cause. */
  public boolean isDenied() {
    return isDenied;
  }
}
