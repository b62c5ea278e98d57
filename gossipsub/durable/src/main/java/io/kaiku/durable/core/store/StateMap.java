package io.kaiku.durable.core.store;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Collections;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The state of a topic in memory, with a limit on its total size. */
public final class StateMap {

  /** The most bytes of state in a topic, counting {@value #ENTRY_BYTES} more for each entry. */
  public static final int MAX_BYTES = 80 << 20;

  private static final int ENTRY_BYTES = 128;

  private final TreeMap<Bytes, Bytes> values = new TreeMap<>();
  private long bytes;

  /**
   * Checks the sizes of a key and a value, and throws {@link StoreException.Full} if they would
   * exceed the limit.
   */
  public void check(Bytes key, @Nullable Bytes value, String topic) {
    if (Math.max(key.size(), value == null ? 0 : value.size()) > TopicStore.MAX_STATE_BYTES) {
      throw new IllegalArgumentException(
          "a key or value of the state is larger than " + TopicStore.MAX_STATE_BYTES + " bytes");
    }
    if (bytes - size(key, values.get(key)) + size(key, value) > Math.max(bytes, MAX_BYTES)) {
      throw new StoreException.Full(
          String.format(
              Locale.ROOT,
              "the state of topic %s would exceed %d MiB; delete subscriptions that are not needed",
              topic,
              MAX_BYTES >> 20),
          null);
    }
  }

  /** Sets a value, or removes it if it is null. */
  public void put(Bytes key, @Nullable Bytes value) {
    Bytes old = value == null ? values.remove(key) : values.put(key.compact(), value.compact());
    bytes += size(key, value) - size(key, old);
  }

  /** Returns an unmodifiable copy. */
  public SortedMap<Bytes, Bytes> snapshot() {
    return Collections.unmodifiableSortedMap(new TreeMap<>(values));
  }

  /** Returns the size that counts towards the limit. */
  public long bytes() {
    return bytes;
  }

  private static long size(Bytes key, @Nullable Bytes value) {
    return value == null ? 0 : (long) ENTRY_BYTES + key.size() + value.size();
  }
}
