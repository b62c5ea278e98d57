package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * The topics to which a peer subscribes, as a Bloom filter. Its size is bounded, because every peer
 * holds the filters of all others. A false match costs only a dial.
 */
public record TopicFilter(Bytes bits) {
  /** The filter of a peer without subscriptions. */
  public static final TopicFilter EMPTY = new TopicFilter(Bytes.EMPTY);

  static final int MAX_BYTES = 4_096;

  private static final int MIN_BYTES = 16;

  /** With eight positions, this gives six false matches in a million. */
  private static final int BYTES_PER_TOPIC = 4;

  /** The hash of a topic. Each of its eight words selects a bit of a filter. */
  public record Key(Bytes digest) {
    /**
     * Hashes a topic. The list of a restricted topic is included, so that only a peer which has the
     * same list can tell who subscribes.
     */
    public static Key of(String topic, @Nullable Collection<PeerId> allowedSubscribers) {
      Bytes digest = Sha256.of(Bytes.utf8(topic));
      if (allowedSubscribers != null) {
        for (PeerId peer : allowedSubscribers.stream().sorted().toList()) {
          digest = Sha256.of(digest.concat(peer.bytes()));
        }
      }
      return new Key(digest);
    }

    private int position(int offset, int filterBytes) {
      return Integer.remainderUnsigned(digest.beInt(offset), Byte.SIZE * filterBytes);
    }
  }

  static TopicFilter of(Collection<Key> topics) {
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
    return new TopicFilter(Bytes.wrap(bits));
  }

  public boolean isEmpty() {
    return bits.isEmpty();
  }

  boolean mayContain(Key topic) {
    for (int offset = 0; offset < topic.digest.size() && !isEmpty(); offset += Integer.BYTES) {
      int position = topic.position(offset, bits.size());
      if ((bits.unsignedAt(position / Byte.SIZE) & (1 << (position % Byte.SIZE))) == 0) {
        return false;
      }
    }
    return !isEmpty();
  }
}
