package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the messages of a {@link LinkCarrier}.
 *
 * @param <M> the state machine's message type
 */
public interface LinkCodec<M> {

  /**
   * Decodes one message. Called on any thread, concurrently for different peers. It must not block,
   * and should check sizes before it allocates.
   *
   * @param protocol the protocol id that the substream has negotiated
   * @param message the message without its length prefix
   * @return the message, or null to drop it without passing it to the state machine
   * @throws MalformedException to reset the substream and count a violation against the peer
   */
  @Nullable M decode(PeerId from, String protocol, Bytes message) throws MalformedException;

  /**
   * Encodes one message. Called in the actor, and only once for consecutive sends of the same
   * instance with the same protocol, so several peers may share the result.
   *
   * @param protocol the protocol id that the state machine received in the peer's {@code PeerUp};
   *     the substream has negotiated either this id or a preferred one
   */
  Frame encode(M message, String protocol);

  /**
   * Returns the flow of a message, such as its topic. The messages of one flow and priority keep
   * their order, and those of a quiet flow may overtake a backlog of other messages. Flows are
   * compared with {@code equals}. The default is null, with which a message overtakes nothing.
   */
  default @Nullable Object flowOf(M message) {
    return null;
  }

  /**
   * Returns the bytes with which each outbound substream of a protocol starts, including their
   * length prefix. The default is empty.
   */
  default Bytes preamble(String protocol) {
    return Bytes.EMPTY;
  }

  /**
   * An encoded message and its queueing options.
   *
   * @param framed the message with its length prefix, as returned by {@link
   *     io.kaiku.kernel.bytes.Varint#delimited}
   * @param priority from 0, which is written first, to {@link LinkCarrier#PRIORITIES} - 1, which is
   *     dropped first
   * @param ttlMs how long the message may wait in the queue before it is dropped, in milliseconds
   * @param key identifies the message for {@link LinkCarrier#cancel} and in delivery outcomes; may
   *     be null
   * @param confirmed whether its delivery outcome is reported to {@link
   *     io.kaiku.node.protocol.MachineShell#carried}; requires a key
   */
  record Frame(Bytes framed, int priority, long ttlMs, @Nullable Object key, boolean confirmed) {

    /**
     * Creates a frame.
     *
     * @throws IllegalArgumentException if the priority is out of range, or a required key is
     *     missing
     */
    public Frame {
      if (priority < 0 || priority >= LinkCarrier.PRIORITIES) {
        throw new IllegalArgumentException(
            "priority must be 0 to " + (LinkCarrier.PRIORITIES - 1) + ", but is " + priority);
      }
      if (confirmed && key == null) {
        throw new IllegalArgumentException("a frame that is to be acknowledged needs a key");
      }
    }
  }
}
