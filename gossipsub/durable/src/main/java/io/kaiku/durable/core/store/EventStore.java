package io.kaiku.durable.core.store;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;

/**
 * The storage of one keeper. Only one process at a time can open it. Not thread-safe: a store and
 * all its topics share caches and files, so only one thread at a time may use any of them.
 */
public interface EventStore extends AutoCloseable {

  /** The size of an {@link #id}. */
  int ID_BYTES = 16;

  /**
   * Returns the random id that the store received when it was created. Keepers with the same id
   * count as one copy.
   */
  Bytes id();

  /**
   * Returns the part of the store that holds a topic, creating and recovering it at the first call.
   *
   * @throws StoreException.Full if there is no space to create it
   * @throws IllegalArgumentException if {@link StoreLimits#encodeTopic} rejects the name
   */
  TopicStore topic(String name);

  /** Returns the names of the topics that have been created, in their natural order. */
  List<String> topics();

  /** Syncs and closes all topics, and releases the store. Idempotent. */
  @Override
  void close();
}
