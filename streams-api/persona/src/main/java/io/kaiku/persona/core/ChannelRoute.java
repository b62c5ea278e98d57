package io.kaiku.persona.core;

import io.kaiku.kernel.id.PeerId;
import java.util.Optional;

/**
 * The channel on which a message travels. All of a call's timing derives from its delay.
 *
 * @param channel the name of the channel, to which seals and signatures are bound
 * @param maxDelayMs the longest time that the channel usually takes to deliver a message
 * @param neighbour the peer that has passed the message on, if the channel knows it
 * @param waitMs how long a request waits in the channel for its callee to come online; 0 if the
 *     channel stores nothing
 */
public record ChannelRoute(
    String channel, long maxDelayMs, Optional<PeerId> neighbour, long waitMs) {
  /** The difference between two clocks that is tolerated. */
  static final long SKEW_MS = 30_000;

  /** Creates the route of a channel that stores nothing. */
  public ChannelRoute(String channel, long maxDelayMs, Optional<PeerId> neighbour) {
    this(channel, maxDelayMs, neighbour, 0);
  }

  public boolean isStored() {
    return waitMs > 0;
  }

  /**
   * Returns how far back a persona must read, in order to find each valid request and its own
   * answers to them.
   */
  public long backlogMs() {
    return Math.max(waitMs, lifetimeMs()) + 2 * SKEW_MS;
  }

  /** Returns the same channel with a neighbour. */
  public ChannelRoute via(PeerId peer) {
    return new ChannelRoute(channel, maxDelayMs, Optional.of(peer), waitMs);
  }

  /** Returns how long a request or an offer is valid: one minute, or 60 delays if that is more. */
  long lifetimeMs() {
    return Math.max(60_000, 60 * maxDelayMs);
  }

  /** Returns whether a request or an offer with this time of issue is valid. */
  boolean isCurrent(long issuedMs, long nowMs) {
    return issuedMs <= nowMs + SKEW_MS && issuedMs >= nowMs - lifetimeMs() - SKEW_MS;
  }

  /**
   * Returns whether a request is valid, which on a channel that stores it is for as long as its
   * caller waits.
   */
  boolean isAwaited(long issuedMs, long nowMs) {
    return isCurrent(issuedMs, nowMs)
        || (issuedMs <= nowMs && issuedMs >= nowMs - waitMs - SKEW_MS);
  }

  /** Returns how long a caller waits for the answer to its request. */
  public long answerTimeoutMs() {
    return Math.max(timeoutMs(), waitMs);
  }

  /**
   * Returns how long a call waits for the next message, or for local work such as starting a door.
   */
  public long timeoutMs() {
    return 16 * Math.max(1_000, maxDelayMs);
  }
}
