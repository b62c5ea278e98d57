package io.kaiku.durable.core.client;

/** One client's share of the memory from which all clients of a peer enlarge their windows. */
@FunctionalInterface
public interface MemoryShare {
  /** Keeps the windows from growing. */
  MemoryShare NONE = bytes -> bytes == 0;

  /** Sets the size of the share, or returns false if too little is free. It can always shrink. */
  boolean resize(int bytes);
}
