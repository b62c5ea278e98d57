package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;

/**
 * What is right in one namespace of keys (specs kad-dht/README.md, "Entry validation"). Both
 * methods must always say the same of the same bytes, and neither may block. If one throws an
 * unchecked exception, the value is rejected.
 */
public interface Validator {
  /**
   * Refuses a value that does not belong to its key, was forged or has expired.
   *
   * @param key the whole of it, such as {@code /pk/…}
   */
  void check(Bytes key, Bytes value) throws MalformedException;

  /** Whether a valid value takes the place of another one. */
  boolean isBetter(Bytes key, Bytes candidate, Bytes known);
}
