package io.kaiku.gossipsub.actor;

/** Why a message was not published. Delivered through stages, never thrown. */
public abstract sealed class PublishException extends Exception {
  private PublishException(String message) {
    super(message, null, false, false);
  }

  /** The message itself cannot be published in this topic; it says why and what to do. */
  public static final class Rejected extends PublishException {
    Rejected(String topic, String remedy) {
      super("a message for " + topic + " was refused: " + remedy);
    }
  }

  /** Too much is being published, and that has not changed while the caller was blocked. */
  public static final class QueueFull extends PublishException {
    QueueFull(int maxWaiting, long maxWaitingBytes, long blockedMs) {
      super(
          "there was no room for "
              + blockedMs
              + " ms: "
              + maxWaiting
              + " messages, or "
              + maxWaitingBytes
              + " bytes, are on their way");
    }
  }

  /** The message was dropped from the send queue of every peer that it was queued for. */
  public static final class Lost extends PublishException {
    Lost(boolean expired) {
      super(
          "no remote peer received it, because "
              + (expired ? "it expired in a send queue" : "a send queue overflowed"));
    }
  }

  /** The peer stops. */
  public static final class Stopping extends PublishException {
    Stopping(String topic) {
      super("a message for " + topic + " was not published because the peer is stopping");
    }
  }
}
