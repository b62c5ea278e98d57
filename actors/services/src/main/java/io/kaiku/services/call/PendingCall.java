package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/** A call that has not ended, as the code that runs it on a thread sees it. */
public interface PendingCall {
  /** Returns the replica that was tried last, or null. */
  @Nullable PeerId server();

  /**
   * Sends a unary request from this thread if nothing has to be awaited for that. A call that is
   * under way then needs neither a thread nor a timer. It never blocks.
   *
   * @param next runs once, on any thread, when the response or the deadline has come, or at once if
   *     the request was not sent. It must not block, and must have another thread {@link #call}
   */
  void sendAhead(Runnable next);

  /** Makes a call that has one response, and returns that. */
  Bytes call() throws CallFailure;

  /** Aborts the call, unless it has ended. */
  void cancel();
}
