package io.kaiku.json;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.LogThrottle;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Compares the first JSON payload of each sender with the type that reads it. This covers the
 * senders that declare no types: publishers, earlier releases, and programs in other languages.
 * Thread-safe.
 */
public final class PayloadSampler {
  private static final int MAX_SENDERS = 64;

  /** The tree of a payload takes many times its size. */
  private static final int MAX_BYTES = 64 << 10;

  private final Object codec;
  private final Set<Object> sampled = ConcurrentHashMap.newKeySet();

  /** Lets a full set start again once a minute, so that many senders do not cause many samples. */
  private final LogThrottle restarts = new LogThrottle();

  public PayloadSampler(Object codec) {
    this.codec = codec;
  }

  /** Returns how a payload that the codec has decoded disagrees with its type, or null. */
  public @Nullable Difference check(Object sender, Bytes payload) {
    // An empty array or a null shows nothing.
    if (!(codec instanceof Shaped shaped)
        || sampled.contains(sender)
        || payload.size() <= "null".length()
        || payload.size() > MAX_BYTES) {
      return null;
    }
    if (sampled.size() >= MAX_SENDERS) {
      if (restarts.record(1, System.nanoTime() / 1_000_000) == 0) {
        return null;
      }
      sampled.clear();
    }
    sampled.add(sender);
    Shape reader = shaped.shape(Shape.Use.READ);
    if (reader.equals(Shape.ANY)) {
      return null;
    }
    try {
      JsonNode value =
          Jackson2Mapping.DEFAULT_MAPPER.readTree(
              payload.array(), payload.offset(), payload.size());
      return Shape.ofValue(value, Shape.MAX_DEPTH).readAs(reader);
    } catch (IOException otherSyntax) {
      return null; // An application's mapper can accept more than standard JSON.
    }
  }
}
