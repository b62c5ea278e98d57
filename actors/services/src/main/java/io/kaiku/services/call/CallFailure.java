package io.kaiku.services.call;

import io.kaiku.services.core.Status;
import org.jspecify.annotations.Nullable;

/**
 * A call has ended with a status other than OK. It has no stack trace, because remote peers can
 * cause it at will.
 */
public final class CallFailure extends Exception {
  private static final long serialVersionUID = 1;

  private final transient Status status;
  private final boolean noResponders;

  /** Creates the failure of a call. */
  public CallFailure(Status status) {
    this(status, null, false);
  }

  /** Creates the failure of a call that a local exception has caused. */
  public CallFailure(Status status, Throwable cause) {
    this(status, cause, false);
  }

  private CallFailure(Status status, @Nullable Throwable cause, boolean noResponders) {
    super(status.description(), cause, false, false);
    this.status = status;
    this.noResponders = noResponders;
  }

  static CallFailure noResponders(String description) {
    return new CallFailure(Status.refusal(Status.UNAVAILABLE, description), null, true);
  }

  static CallFailure deadlineExceeded() {
    return new CallFailure(Status.of(Status.DEADLINE_EXCEEDED, "the deadline has passed"));
  }

  /** Returns the failure for an interrupted wait, and restores the thread's interrupt flag. */
  static CallFailure interrupted() {
    Thread.currentThread().interrupt();
    return new CallFailure(Status.of(Status.CANCELLED, "the thread was interrupted"));
  }

  public Status status() {
    return status;
  }

  /** Returns whether no replica could be found or reached. */
  public boolean isNoResponders() {
    return noResponders;
  }
}
