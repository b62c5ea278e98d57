package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/**
 * Between a machine's messages and what a {@link LinkCarrier} carries.
 *
 * @param <M> the machine's messages
 */
public interface LinkCodec<M> {

  /**
   * Decodes one message. Called on the thread of the connection, so it is thread-safe and checks
   * sizes before it allocates.
   *
   * @param protocol the negotiated id of the substream
   * @return null if the machine need not hear of it
   */
  @Nullable M decode(PeerId from, String protocol, Bytes message) throws MalformedException;

  /**
   * Encodes one message. Called in the actor, once for consecutive sends of the same instance over
   * the same protocol: what it returns may be shared by many peers.
   *
   * @param protocol the id by which the peer came up; a link that is open has negotiated it or a
   *     more wanted one
   */
  Frame encode(M message, String protocol);

  /** What each substream of this protocol begins with, behind its length; empty: nothing. */
  default Bytes preamble(String protocol) {
    return Bytes.EMPTY;
  }

  /**
   * What waits in the queue of a peer.
   *
   * @param framed the message behind its length, as {@link io.kaiku.kernel.bytes.Varint#delimited}
   *     makes it
   * @param priority 0 is written first, and the highest number is dropped first; below {@link
   *     LinkCarrier#PRIORITIES}
   * @param ttlMs dropped when it has waited longer, in milliseconds
   * @param key cancels it; null if nothing ever does
   * @param confirmed whether the shell hears of its fate; needs a key
   */
  record Frame(Bytes framed, int priority, long ttlMs, @Nullable Object key, boolean confirmed) {
    /** Checks priority and key. */
    public Frame {
      if (priority < 0 || priority >= LinkCarrier.PRIORITIES) {
        throw new IllegalArgumentException(
            "priority is 0 to " + (LinkCarrier.PRIORITIES - 1) + ", not " + priority);
      }
      if (confirmed && key == null) {
        throw new IllegalArgumentException("only what has a key can be confirmed");
      }
    }
  }
}
