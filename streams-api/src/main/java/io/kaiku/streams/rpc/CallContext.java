package io.kaiku.streams.rpc;

import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * What a handler knows of the call that it serves. Later releases may add methods, so applications
 * should not implement this interface.
 */
public interface CallContext {
  /**
   * Returns the context of the call that this thread serves.
   *
   * @throws IllegalStateException if the thread is not running a handler
   */
  static CallContext current() {
    CallContext current = ServedCall.current();
    if (current == null) {
      throw new IllegalStateException(
          "this thread serves no call: read the context in the handler, before passing work to"
              + " another thread");
    }
    return current;
  }

  /** Returns the peer ID of the caller, which the connection has authenticated. */
  String from();

  /**
   * Returns the caller's service name, which its certificate proves, or an empty string if it has
   * none. If the caller acts for another service and the policy permits that, it is that service's.
   */
  default String service() {
    return "";
  }

  /** Returns the data centre that the caller has announced, or an empty string. */
  String dataCentre();

  /** Returns the headers of the call and of its context, whose names are in lower case. */
  Map<String, String> headers();

  /** Returns the value of a header. The case of its name does not matter. */
  default Optional<String> header(String name) {
    return Optional.ofNullable(headers().get(name.toLowerCase(Locale.ROOT)));
  }

  /**
   * Returns the time until the caller's deadline, if it has one. It is negative once that has
   * passed.
   */
  Optional<Duration> remaining();

  /**
   * Returns whether the caller has cancelled or is gone, or the deadline has passed. A handler is
   * never interrupted.
   */
  boolean isCancelled();

  /** Runs an action on a virtual thread when the caller cancels, times out or is gone. */
  void onCancelled(Runnable action);
}
