package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Verifies that a message was signed by the peer that it names as its author. It uses no router
 * state, so several instances can run in parallel. It caches the keys of recent authors, because
 * decoding a key takes a third as long as verifying a signature. Not thread-safe.
 */
public final class MessageVerifier {
  private static final int MAX_KEYS = 256;

  private final Map<Bytes, PublicKey> keys =
      new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Bytes, PublicKey> eldest) {
          return size() > MAX_KEYS;
        }
      };

  /** Returns whether the signature, key and author match; false if any of them is malformed. */
  public boolean verify(GossipMessage message) {
    Bytes from = message.from();
    Bytes signature = message.signature();
    if (from == null || signature == null) {
      return false;
    }
    try {
      return keyOf(from, message.key()).verify(message.signedBytes(), signature);
    } catch (MalformedException e) {
      return false;
    }
  }

  /**
   * Returns the author's key, from the message or from the PeerId, and checks that it belongs to
   * the author.
   */
  private PublicKey keyOf(Bytes from, @Nullable Bytes embedded) throws MalformedException {
    Bytes encodedKey = embedded == null ? Bytes.EMPTY : embedded;
    PublicKey cached = keys.get(from);
    if (cached != null && (encodedKey.isEmpty() || cached.encoded().equals(encodedKey))) {
      return cached;
    }
    PeerId author = PeerId.fromBytes(from);
    PublicKey key;
    if (encodedKey.isEmpty()) {
      key =
          author
              .publicKey()
              .orElseThrow(
                  () ->
                      new MalformedException(
                          "the message has no key, and none is inlined in " + author));
    } else {
      key = PublicKey.decode(encodedKey);
      if (!PeerId.of(key).equals(author)) {
        throw new MalformedException("the key does not belong to " + author);
      }
    }
    keys.put(from.compact(), key);
    return key;
  }
}
