package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;

/** An output of {@link Signalling}. */
public sealed interface SignalEvent {
  /**
   * Requests that a message is published.
   *
   * @param call the ID of its call; empty for an offer
   */
  record Publish(Bytes call, ChannelRoute route, Bytes message) implements SignalEvent {}

  /** A valid offer has arrived that is newer than the last one of its persona and service. */
  record Offered(SignedOffer offer) implements SignalEvent {}

  /** A message was dropped. Messages for other recipients are not reported. */
  record Dropped(Cause cause) implements SignalEvent {}

  /** Why a message was dropped. */
  enum Cause {
    MALFORMED,
    RATE_LIMITED,
    EXPIRED,
    REPEATED,
    TOO_MANY_CALLS
  }

  /**
   * A new call has arrived, which {@link SignalCommand.Answer} or {@link SignalCommand.End} must
   * decide.
   */
  record Requested(Bytes call, ChannelRoute route, PeerId persona, String service)
      implements SignalEvent {}

  /** A step of a call that has been requested. */
  sealed interface Progress extends SignalEvent {
    /** Returns the ID of the call. */
    Bytes call();
  }

  /**
   * The remote persona has disclosed its transport identity, in an ANSWER or a CONFIRM.
   *
   * @param rttMs the time since the last transmission of the message to which it responds
   */
  record Disclosed(Bytes call, Disclosure remote, long rttMs) implements Progress {}

  /** The caller has received the SYNC, and must start to punch. */
  record Synced(Bytes call) implements Progress {}

  /** Requests an ordinary dial of the disclosed addresses, including those through relays. */
  record Dial(Bytes call) implements Progress {}

  /** The peers are connected, and each knows the other's persona. The call has no further event. */
  record Established(Bytes call) implements Progress {}

  /** The call has failed, and has no further event. */
  record Failed(Bytes call, Failure failure) implements Progress {}

  /** Why a call has failed. */
  enum Failure {
    /** No ANSWER has arrived, so the remote persona is absent or has refused. */
    UNANSWERED,
    /** A later step has timed out. */
    ABANDONED,
    NOT_CONNECTED,
    UNUSABLE_KEY,
    TOO_MANY_CALLS,
    /** The state machine was replaced or stopped. It never emits this value itself. */
    INTERRUPTED
  }
}
