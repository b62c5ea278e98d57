package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;

/** A timer of {@link Signalling}. */
public sealed interface SignalTimer {
  /** The time for the next transmission of a message. */
  record Retransmit(Bytes call, CallState.Phase phase) implements SignalTimer {}

  /** The end of the time for a phase. */
  record Timeout(Bytes call, CallState.Phase phase) implements SignalTimer {}

  /** The end of the head start of a hole punch or of the remote peer's dial. */
  record Dial(Bytes call) implements SignalTimer {}

  /** The time at which every transmission of a request has expired. */
  record Forget(Bytes call) implements SignalTimer {}

  /** The time to publish an offer again. */
  record Republish(String service, long generation, ChannelRoute route) implements SignalTimer {}
}
