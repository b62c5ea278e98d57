package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.time.Instant;

/**
 * Validates and ranks the values of one DHT namespace (libp2p specs, kad-dht/README.md, "Entry
 * validation"). Servers call it before they store a value, and lookups call it for every value that
 * they receive.
 *
 * <p>All methods must be deterministic and thread-safe, and must not block: they run in the DHT's
 * actors. If one throws an unchecked exception, the value is rejected.
 *
 * <pre>{@code
 * Validator longestWins = new Validator() {
 *   public void check(Bytes key, Bytes value) throws MalformedException {
 *     if (value.isEmpty()) {
 *       throw new MalformedException("the value is empty");
 *     }
 *   }
 *
 *   public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
 *     return candidate.size() > known.size();
 *   }
 * };
 * }</pre>
 */
public interface Validator {
  /**
   * Checks that a value is valid for its key.
   *
   * @param key the complete key including its namespace, such as {@code /pk/…}
   * @throws MalformedException if the value is forged or does not belong to the key
   */
  void check(Bytes key, Bytes value) throws MalformedException;

  /**
   * Returns whether {@code candidate} should replace {@code known}. Both have passed {@link
   * #check}.
   */
  boolean isBetter(Bytes key, Bytes candidate, Bytes known);

  /**
   * Returns when a valid value expires. From then on it is neither stored nor served nor returned
   * by a lookup. By default it never does; servers drop every value after two days regardless.
   */
  default Instant expiry(Bytes key, Bytes value) {
    return Instant.MAX;
  }
}
