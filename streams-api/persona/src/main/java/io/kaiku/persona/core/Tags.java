package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * The tags by which a recipient finds its sealed messages without public-key cryptography.
 *
 * <p>A tag is a hint, which depends on a shared key and the number of the transmission, followed by
 * a MAC of the ciphertext. The hint finds the key in constant time, and is used only once, so
 * messages cannot be linked. The MAC keeps an observer from moving a hint to a message of its own,
 * in order to use the hint up or to bypass the limit on trial decryptions.
 */
final class Tags {
  static final int BYTES = 16;

  /** The number of hints per key, and so the number of times that a message can be sent. */
  static final int PER_KEY = 4;

  private static final int HINT_BYTES = 8;

  private final Map<Bytes, Bytes> keysByHint = new LinkedHashMap<>();

  /** Returns the tag for a transmission, whose number is below {@link #PER_KEY}. */
  static Bytes of(Bytes key, int transmission, Bytes ciphertext) {
    return hint(key, transmission).concat(mac(key, ciphertext));
  }

  /** Returns the hints of those messages that are large enough to have a tag. */
  static Set<Bytes> hintsOf(List<Bytes> messages) {
    return messages.stream()
        .filter(message -> message.size() >= BYTES)
        .map(message -> message.slice(0, HINT_BYTES).compact())
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /** Returns whether some hints include one of a key. */
  static boolean isAmong(Bytes key, Set<Bytes> hints) {
    return IntStream.range(0, PER_KEY)
        .anyMatch(transmission -> hints.contains(hint(key, transmission)));
  }

  /** Starts to recognize the tags of a key. */
  void expect(Bytes key) {
    for (int transmission = 0; transmission < PER_KEY; transmission++) {
      keysByHint.put(hint(key, transmission), key);
    }
  }

  void forget(Bytes key) {
    for (int transmission = 0; transmission < PER_KEY; transmission++) {
      keysByHint.remove(hint(key, transmission));
    }
  }

  /**
   * Returns the key of a message whose tag is valid and unused, and marks the tag as used. It
   * ignores the keys that do not pass the filter.
   */
  Optional<Bytes> match(Bytes message, Predicate<Bytes> filter) {
    Bytes hint = message.slice(0, HINT_BYTES);
    Bytes key = keysByHint.get(hint);
    if (key == null
        || !filter.test(key)
        || !MessageDigest.isEqual(
            mac(key, message.slice(BYTES)).toArray(), message.slice(HINT_BYTES, BYTES).toArray())) {
      return Optional.empty();
    }
    keysByHint.remove(hint);
    return Optional.of(key);
  }

  private static Bytes hint(Bytes key, int transmission) {
    return hmac(key, Bytes.wrap(new byte[] {(byte) transmission})).slice(0, HINT_BYTES);
  }

  private static Bytes mac(Bytes key, Bytes ciphertext) {
    return hmac(key, ciphertext).slice(0, BYTES - HINT_BYTES);
  }

  /** Computes HMAC-SHA256. */
  static Bytes hmac(Bytes key, Bytes message) {
    try {
      Mac mac = Mac.getInstance("HmacSHA256");
      mac.init(new SecretKeySpec(key.toArray(), "HmacSHA256"));
      return Bytes.wrap(mac.doFinal(message.toArray()));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this Java platform has no HMAC-SHA256", e);
    }
  }
}
