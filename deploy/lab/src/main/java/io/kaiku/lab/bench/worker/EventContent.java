package io.kaiku.lab.bench.worker;

import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.UUID;

/** What fills an event behind its {@link Payload} header. */
public enum EventContent {
  /** Orders with random identifiers and amounts. */
  JSON,
  /** Bytes that cannot be compressed. */
  RANDOM;

  /** Larger than any batch, so that no batch contains the same part twice. */
  private static final int SAMPLE_BYTES = 1 << 20;

  private static final List<String> STATES = List.of("placed", "paid", "shipped", "returned");

  /** Returns the name in options and results. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns the bytes that events copy in turn, which costs every system the same. */
  public byte[] sample() {
    var random = new SplittableRandom(1);
    if (this == RANDOM) {
      var bytes = new byte[SAMPLE_BYTES];
      random.nextBytes(bytes);
      return bytes;
    }
    var text = new StringBuilder();
    for (long timeMs = 1_800_000_000_000L; text.length() < SAMPLE_BYTES; timeMs += 7) {
      text.append("{\"orderId\":\"")
          .append(new UUID(random.nextLong(), random.nextLong()))
          .append("\",\"customerId\":")
          .append(random.nextInt(1_000_000))
          .append(",\"status\":\"")
          .append(STATES.get(random.nextInt(STATES.size())))
          .append("\",\"currency\":\"EUR\",\"totalCents\":")
          .append(random.nextInt(100_000))
          .append(",\"updatedAt\":\"")
          .append(Instant.ofEpochMilli(timeMs))
          .append("\"}");
    }
    return text.toString().getBytes(StandardCharsets.UTF_8);
  }
}
