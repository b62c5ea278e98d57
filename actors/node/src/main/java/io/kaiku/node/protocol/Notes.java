package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.Bytes;
import java.util.function.BiConsumer;

/**
 * The datastore of a module: a key-value store for small entries that survive a restart of the
 * peer. Entries are kept in the peer's data directory; a peer without one provides {@link #NONE}.
 *
 * <p>Thread-safe. Storage errors are logged and not thrown. A crash may lose the writes of the last
 * second, so store only what can be learned again.
 */
public interface Notes {

  /** A datastore that discards all writes. */
  Notes NONE =
      new Notes() {
        @Override
        public void put(Bytes key, Bytes value) {}

        @Override
        public void remove(Bytes key) {}

        @Override
        public void forEach(BiConsumer<Bytes, Bytes> action) {}
      };

  /** The datastores of all modules of a peer. */
  interface Book extends AutoCloseable {
    /** Returns the datastore of the module with the given name. */
    Notes of(String module);

    /** Flushes and closes the datastores. Later writes are ignored. */
    @Override
    void close();
  }

  /** Stores a value, replacing any previous value of the key. */
  void put(Bytes key, Bytes value);

  /** Removes the entry with the given key, if there is one. */
  void remove(Bytes key);

  /**
   * Passes each key and its value to an action, ordered by key. The datastore may be modified
   * during the iteration.
   */
  void forEach(BiConsumer<Bytes, Bytes> action);
}
