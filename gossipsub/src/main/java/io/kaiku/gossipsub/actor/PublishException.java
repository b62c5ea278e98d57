package io.kaiku.gossipsub.actor;

import io.kaiku.kernel.error.Causes;

/**
 * The failure of a publish. It completes the publish's future, and is thrown only by {@link
 * Rebroadcaster#check}.
 */
public abstract sealed class PublishException extends Exception {
  private PublishException(String message) {
    super(message, null, false, false);
  }

  /**
   * The topic does not allow the message. The exception's message gives the cause and the remedy.
   */
  public static final class Rejected extends PublishException {
    private final String reason;

    Rejected(String topic, String reason) {
      super("a message for " + topic + " was rejected: " + reason);
      this.reason = reason;
    }

    /** Returns the cause and the remedy, without the topic. */
    public String reason() {
      return reason;
    }
  }

  /**
   * Too many publishes were in progress, and none completed within the time for which the caller
   * was willing to block.
   */
  public static final class QueueFull extends PublishException {
    QueueFull(int maxWaiting, long maxWaitingBytes, long blockedMs) {
      super(
          "the publish queue (about "
              + maxWaiting
              + " messages or "
              + maxWaitingBytes
              + " bytes) stayed full for "
              + blockedMs
              + " ms");
    }
  }

  /** The message was dropped from the send queue of every peer that it was queued for. */
  public static final class Lost extends PublishException {
    /** Creates the failure of a message that expired in a queue, or else overflowed one. */
    public Lost(boolean expired) {
      super(
          "no remote peer received it, because "
              + (expired ? "it expired in a send queue" : "a send queue overflowed"));
    }
  }

  /** The message has not left the local peer, which has no connection to its network. */
  public static final class Isolated extends PublishException {
    private final Throwable reason;

    Isolated(Throwable reason) {
      super("no remote peer received it, because no seed is reachable: " + Causes.describe(reason));
      this.reason = reason;
    }

    /** Returns why the peer could not connect. */
    public Throwable reason() {
      return reason;
    }
  }

  /** A message of an uplink is not confirmed. It may have been delivered nevertheless. */
  public static final class Unconfirmed extends PublishException {
    Unconfirmed(String reason) {
      super(reason);
    }
  }

  /** The local peer is stopping. */
  public static final class Stopping extends PublishException {
    Stopping(String topic) {
      super("a message for " + topic + " was not published because the peer is stopping");
    }
  }
}
