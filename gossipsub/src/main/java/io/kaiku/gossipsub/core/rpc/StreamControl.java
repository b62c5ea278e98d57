package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/** The control messages of event streams. They are sent only to peers that support streams. */
public sealed interface StreamControl extends Extension {

  String topic();

  /**
   * The position of a peer in one stream.
   *
   * @param last the number of the last event that the peer has delivered or given up
   * @param ageMs how long ago that event was published
   */
  record Head(StreamId stream, long last, long ageMs) {}

  /**
   * Announces positions. They are hints that reveal a lost last batch, and are never trusted.
   *
   * @param wantsReply whether the sender is closing, and waits for the receiver's positions in the
   *     sender's own streams
   */
  record Heads(String topic, List<Head> heads, boolean wantsReply) implements StreamControl {

    /** The most heads in one message, which then fits into the smallest RPC. */
    public static final int MAX_HEADS = 32;
  }

  /**
   * The digest of the batches that a peer has put in order, among those of one time slot.
   *
   * @param slot the signed time of the batches, in units of 500 ms
   * @param sum the sum of their hashes
   */
  record SlotDigest(long slot, long sum) {}

  /**
   * Announces the positions of many streams at once. It is sent only to peers that support it.
   *
   * @param repeated whether the slots were announced before, and have not changed since
   */
  record Digests(String topic, List<SlotDigest> slots, boolean repeated) implements StreamControl {
    /** The most slots in one message, which then fits into the smallest RPC. */
    public static final int MAX_SLOTS = 128;
  }

  /** Returns those of the {@link Digests} that differ from the sender's, to request their heads. */
  record Mismatch(String topic, List<SlotDigest> slots, boolean repeated)
      implements StreamControl {}

  /**
   * Requests the cached batches that have events in a range, oldest first.
   *
   * @param sinceMs excludes the batches that were sealed earlier, by the publisher's clock
   * @param maxBytes the most bytes of batches that the sender can receive in one RPC
   * @param responses how many consecutive responses the sender accepts, each of which may wait for
   *     room on the link. With 0, it gets one at once
   */
  record Fetch(StreamId stream, long from, long to, long sinceMs, int maxBytes, int responses)
      implements StreamControl {
    public static final int MAX_RESPONSES = 64;

    @Override
    public String topic() {
      return stream.topic();
    }
  }

  /**
   * The response to a {@link Fetch}.
   *
   * @param from the start of the requested range
   * @param head the sender's position in the stream; 0 if it has none
   * @param busy whether the sender is at its rate limit, and has not looked for batches
   * @param batches encoded batch messages, with the signatures of their author
   * @param next the {@code from} of a further response that will follow, or 0
   */
  record Repair(StreamId stream, long from, long head, boolean busy, List<Bytes> batches, long next)
      implements StreamControl {

    public static final int MAX_BATCHES = 2_048;

    /** Identifies the repairs in a send queue; see {@link Rpc#messageId}. */
    public static final Bytes QUEUE_KEY = Bytes.utf8("repair");

    /** Creates the last response to a request. */
    public Repair(StreamId stream, long from, long head, boolean busy, List<Bytes> batches) {
      this(stream, from, head, busy, batches, 0);
    }

    @Override
    public String topic() {
      return stream.topic();
    }
  }

  /**
   * Reports that a subscriber of the topic does not support streams and needs plain copies.
   *
   * @param subscriber one such subscriber, for diagnostics; it is not authenticated
   * @param ttlMs how long the report is valid
   * @param ageMs how long ago the first such subscriber appeared
   */
  record PlainSubscriber(String topic, PeerId subscriber, long ttlMs, long ageMs)
      implements StreamControl {}
}
