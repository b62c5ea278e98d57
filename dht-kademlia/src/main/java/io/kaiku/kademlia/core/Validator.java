package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.time.Instant;

/**
 * What is right in one namespace of keys (specs kad-dht/README.md, "Entry validation"). All methods
 * must be deterministic and must not block. If one throws an unchecked exception, the value is
 * rejected.
 */
public interface Validator {
  /**
   * Refuses a value that does not belong to its key or was forged.
   *
   * @param key the whole of it, such as {@code /pk/…}
   */
  void check(Bytes key, Bytes value) throws MalformedException;

  /** Whether a valid value takes the place of another one. */
  boolean isBetter(Bytes key, Bytes candidate, Bytes known);

  /**
   * Returns when a valid value expires. From then on it is neither stored nor served nor returned
   * by a lookup. By default it never does; servers drop every value after two days regardless.
   */
  default Instant expiry(Bytes key, Bytes value) {
    return Instant.MAX;
  }
}
