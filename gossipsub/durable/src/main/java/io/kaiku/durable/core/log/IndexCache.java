package io.kaiku.durable.core.log;

import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/** The most recently used indexes of sealed segments, by path. It always keeps the last one. */
final class IndexCache {
  private final LinkedHashMap<String, Index> indexes = new LinkedHashMap<>(16, 0.75f, true);
  private final long maxBytes;
  private long bytes;

  IndexCache(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  @Nullable Index get(String path) {
    return indexes.get(path);
  }

  /** Adds an index that no longer changes. */
  void put(String path, Index index) {
    remove(path);
    indexes.put(path, index);
    bytes += index.heapBytes();
    while (bytes > maxBytes && indexes.size() > 1) {
      remove(indexes.firstEntry().getKey());
    }
  }

  void remove(String path) {
    Index removed = indexes.remove(path);
    if (removed != null) {
      bytes -= removed.heapBytes();
    }
  }
}
