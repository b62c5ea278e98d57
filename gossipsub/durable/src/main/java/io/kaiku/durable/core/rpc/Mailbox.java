package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.random.RandomGenerator;

/**
 * The part of a postbox that belongs to one recipient. A postbox is a topic in which each stream
 * has one recipient, whose tag is the first half of its epoch. The recipient's subscription is
 * named after its PeerId.
 *
 * @param tag a hash of that name. It is short, but a peer that matches it gains only ciphertexts.
 */
public record Mailbox(Bytes tag) {
  /** The most bytes of a message with its attributes, before it is encrypted. */
  public static final int MAX_MESSAGE_BYTES = 64 << 10;

  /** The most bytes of the event that holds such a message. */
  public static final int MAX_EVENT_BYTES = MAX_MESSAGE_BYTES + 256;

  private static final String SUFFIX = ".postbox";
  private static final int TAG_BYTES = StreamId.EPOCH_BYTES / 2;

  /** Returns the name of the topic of a postbox. */
  public static String topicFor(String postbox) {
    return postbox + SUFFIX;
  }

  /** Returns whether a topic is a postbox, or holds the dead letters of one. */
  public static boolean isPostbox(String topic) {
    return DeadLetterRecord.originOf(topic).endsWith(SUFFIX);
  }

  /** Returns the mailbox of a subscription. */
  public static Mailbox named(String subscription) {
    return new Mailbox(Sha256.of(Bytes.utf8(subscription)).slice(0, TAG_BYTES));
  }

  public static Mailbox of(PeerId recipient) {
    return named(recipient.toString());
  }

  /** Returns the mailbox that the stream with an epoch belongs to. */
  public static Mailbox ofEpoch(Bytes epoch) {
    return new Mailbox(epoch.slice(0, TAG_BYTES));
  }

  public boolean contains(StreamId stream) {
    return stream.epoch().beLong(0) == tag.beLong(0);
  }

  /** Returns the epoch for a new stream to this mailbox. */
  public Bytes newEpoch(RandomGenerator random) {
    byte[] unique = new byte[StreamId.EPOCH_BYTES - TAG_BYTES];
    random.nextBytes(unique);
    return tag.concat(Bytes.wrap(unique));
  }
}
