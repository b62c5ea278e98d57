package io.kaiku.durable.core.store;

import io.kaiku.kernel.bytes.Bytes;
import java.util.Collection;
import java.util.List;

/**
 * The storage of one keeper. Only one process at a time can open it. Not thread-safe: a store and
 * all its topics share caches and files, so only one thread at a time may use any of them.
 */
public interface EventStore extends AutoCloseable {

  /** The size of an {@link #id}. */
  int ID_BYTES = 16;

  /** The format version of a new store, which every release reads. */
  int FIRST_VERSION = 1;

  /** The format version after an {@link #upgrade}. */
  int LATEST_VERSION = 2;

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

  /**
   * Durably removes a topic with its batches and state, if it exists. After a crash, the topic is
   * either whole or gone. It works when there is no space left for batches. The topic's {@link
   * TopicStore} throws {@link IllegalStateException} afterwards, and {@link #topic} creates an
   * empty one.
   */
  void delete(String name);

  /**
   * Has the effect of {@link TopicStore#sync} on several topics, at a lower cost. It ignores names
   * that are not those of open topics.
   *
   * <p>Call it about once a second even without topics. A database then keeps its session, and
   * frees the space of deleted topics.
   */
  void sync(Collection<String> topics);

  /** Returns the format version, without I/O. */
  int version();

  /**
   * Durably raises the format version to {@link #LATEST_VERSION}. Call it before writing anything
   * that needs that version. It does no I/O if the store has that version.
   *
   * @throws StoreException.Full if there is no space even for state
   */
  void upgrade();

  /** Syncs and closes all topics, and releases the store. Idempotent. */
  @Override
  void close();
}
