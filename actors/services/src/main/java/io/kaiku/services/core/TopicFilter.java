package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.BitSet;
import java.util.Collection;

/**
 * The topics to which a peer subscribes, or which its catalogue has, as a Bloom filter. Its size is
 * bounded, because every peer holds the filters of all others. A false match costs only a dial or a
 * request.
 *
 * @param network the name of the peer's network, or empty
 */
public record TopicFilter(String network, Bytes bits) {
  /** The filter of a peer without subscriptions. */
  public static final TopicFilter EMPTY = new TopicFilter("", Bytes.EMPTY);

  /** The largest filter that a peer accepts in an offer. */
  static final int MAX_BYTES = 3_072;

  private static final int MIN_BYTES = 16;

  /** With eight positions, this gives six false matches in a million. */
  private static final int BYTES_PER_TOPIC = 4;

  /** The hash of an entry. Each of its eight words selects a bit of a filter. */
  public record Key(Bytes digest) {
    /** Stands for all topics with a list of subscribers, whose names must not be announced. */
    public static final Key RESTRICTED = new Key(Sha256.of(Bytes.utf8("restricted")));

    /** Returns the key of a topic without such a list. */
    public static Key of(String topic) {
      return new Key(Sha256.of(Bytes.utf8("topic " + topic)));
    }

    /** Returns the key that asks a subscriber to dial the peer of the filter. */
    static Key toBeDialedBy(PeerId subscriber) {
      return new Key(Sha256.of(Bytes.utf8("dial ").concat(subscriber.bytes())));
    }

    private int position(int offset, int filterBytes) {
      return Integer.remainderUnsigned(digest.beInt(offset), Byte.SIZE * filterBytes);
    }
  }

  /** Returns the filter of a keeper's catalogue, which is not empty even if it has no topic. */
  public static TopicFilter ofCatalogue(Collection<String> topics) {
    return topics.isEmpty()
        ? new TopicFilter("", Bytes.wrap(new byte[MIN_BYTES]))
        : of("", topics.stream().map(Key::of).toList());
  }

  static TopicFilter of(String network, Collection<Key> topics) {
    if (topics.isEmpty()) {
      return EMPTY;
    }
    byte[] bits =
        new byte[Math.clamp((long) BYTES_PER_TOPIC * topics.size(), MIN_BYTES, MAX_BYTES)];
    for (Key topic : topics) {
      for (int offset = 0; offset < topic.digest.size(); offset += Integer.BYTES) {
        int position = topic.position(offset, bits.length);
        bits[position / Byte.SIZE] |= (byte) (1 << (position % Byte.SIZE));
      }
    }
    return new TopicFilter(network, Bytes.wrap(bits));
  }

  public boolean isEmpty() {
    return bits.isEmpty();
  }

  /** Returns whether a peer of a network can connect to the peer of this filter. */
  boolean isOf(String otherNetwork) {
    return network.isEmpty() || otherNetwork.isEmpty() || network.equals(otherNetwork);
  }

  /** Returns whether at most half of the bits are set, so that a match is rarely false. */
  boolean isSelective() {
    return BitSet.valueOf(bits.toArray()).cardinality() <= bits.size() * Byte.SIZE / 2;
  }

  /** Returns false if the peer certainly does not subscribe to a topic. */
  public boolean mayContain(Key topic) {
    for (int offset = 0; offset < topic.digest.size() && !isEmpty(); offset += Integer.BYTES) {
      int position = topic.position(offset, bits.size());
      if ((bits.unsignedAt(position / Byte.SIZE) & (1 << (position % Byte.SIZE))) == 0) {
        return false;
      }
    }
    return !isEmpty();
  }
}
