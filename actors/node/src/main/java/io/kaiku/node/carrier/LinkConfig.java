package io.kaiku.node.carrier;

import java.util.List;

/**
 * The protocol ids and limits of a {@link LinkCarrier}.
 *
 * @param protocols the protocol ids to propose and to accept, in order of preference
 * @param maxQueueBytes the capacity of each peer's send queue, in bytes
 * @param maxQueueFrames the capacity of each peer's send queue, in messages
 * @param inbound the limits on the received messages of one peer that wait for the state machine
 * @param maxInboundBytes the limit on the buffered inbound bytes of all peers together; a substream
 *     that would exceed it is reset
 */
public record LinkConfig(
    List<String> protocols,
    int maxQueueBytes,
    int maxQueueFrames,
    FrameReader.Credit inbound,
    long maxInboundBytes) {

  /**
   * Creates a configuration.
   *
   * @throws IllegalArgumentException if there is no protocol, a queue limit is not positive, or
   *     {@code maxInboundBytes} is less than twice the maximum message size
   */
  public LinkConfig {
    protocols = List.copyOf(protocols);
    if (protocols.isEmpty() || maxQueueBytes < 1 || maxQueueFrames < 1) {
      throw new IllegalArgumentException(
          "a LinkConfig needs at least one protocol id and positive queue limits");
    }
    if (maxInboundBytes < 2L * inbound.maxFrameBytes()) {
      throw new IllegalArgumentException(
          "maxInboundBytes must be at least twice the maximum message size");
    }
  }

  /**
   * Returns the default limits for a maximum message size.
   *
   * <p>Each send queue holds 4,096 messages and 1 MiB, or two messages of the maximum size if that
   * is more. Each peer may have 64 messages or 256 KiB waiting for the state machine. All peers
   * together may buffer 64 MiB or an eighth of the heap, whichever is less, but at least four
   * messages of the maximum size.
   */
  public static LinkConfig of(List<String> protocols, int maxFrameBytes) {
    return new LinkConfig(
        protocols,
        Math.max(1 << 20, 2 * maxFrameBytes),
        4096,
        new FrameReader.Credit(maxFrameBytes, 64, 256 << 10),
        Math.max(Math.min(64L << 20, Runtime.getRuntime().maxMemory() / 8), 4L * maxFrameBytes));
  }
}
