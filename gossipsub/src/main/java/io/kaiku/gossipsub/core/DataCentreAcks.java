package io.kaiku.gossipsub.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The data centres that our messages reach only through others, and whose word a publish waits for:
 * those that have answered in its topic before, and at first those to which we have no connection.
 * One that lags is not waited for, so it slows nobody else. Only in the actor of the router.
 */
final class DataCentreAcks {
  /** The longest wait for an answer, and for how long a data centre that was late counts so. */
  private static final long PATIENCE_MS = 1_000;

  /** Peers choose their labels; further ones are neither waited for nor named. */
  private static final int MAX_DATA_CENTRES = 32;

  private static final int MAX_TOPICS = 10_000;

  /** The other data centres of the network, and whether there is a connection to each. */
  volatile Supplier<Map<String, Boolean>> known = Map::of;

  private final LongSupplier clock;
  private final long minTimeoutMs;

  /** By topic and data centre. */
  private final LinkedHashMap<String, Map<String, Answers>> topics = new LinkedHashMap<>();

  private Map<String, Boolean> connected = Map.of();
  private long lookedMs;

  /** How a data centre answers, judged by one message at a time. */
  private final class Answers {
    private @Nullable Bytes sample;
    private long sentMs;
    private long usualMs = PATIENCE_MS;
    private long lateUntilMs = Long.MIN_VALUE;

    /** How long the answer to a message that is sent now is waited for. */
    long sent(Bytes id, long nowMs) {
      if (sample == null) {
        sample = id;
        sentMs = nowMs;
      }
      return nowMs < lateUntilMs || nowMs - sentMs >= patienceMs() ? 0 : patienceMs();
    }

    /** Follows a shorter time at once and a longer one slowly, as receipts do. */
    void answered(Bytes id, long nowMs) {
      long tookMs = Math.min(PATIENCE_MS, nowMs - sentMs);
      boolean late = sample != null && tookMs >= patienceMs();
      if (late || id.equals(sample)) {
        sample = null;
        usualMs = Math.min(tookMs, usualMs + (tookMs - usualMs) / 16);
        lateUntilMs = late ? nowMs + PATIENCE_MS : lateUntilMs;
      }
    }

    private long patienceMs() {
      return Math.min(Math.max(minTimeoutMs, PATIENCE_MS), minTimeoutMs + 2 * usualMs);
    }
  }

  DataCentreAcks(LongSupplier clock, long minTimeoutMs) {
    this.minTimeoutMs = minTimeoutMs;
    this.clock = clock;
  }

  /** Those to wait for after a message was handed to these peers, and for how many milliseconds. */
  Map<String, Long> expected(
      String topic, Bytes id, List<PeerId> peers, Function<PeerId, String> dataCentreOf) {
    long nowMs = clock.getAsLong();
    if (nowMs - lookedMs >= PATIENCE_MS / 10) {
      lookedMs = nowMs;
      connected =
          known.get().entrySet().stream()
              .limit(MAX_DATA_CENTRES)
              .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    }
    if (connected.isEmpty()) {
      return Map.of();
    }
    Set<String> others = new HashSet<>(connected.keySet());
    peers.forEach(peer -> others.remove(dataCentreOf.apply(peer)));
    Map<String, Answers> answers = of(topic);
    Map<String, Long> expected = new HashMap<>();
    for (String other : others) {
      if (answers.containsKey(other) || !connected.getOrDefault(other, true)) {
        long patienceMs = answers.computeIfAbsent(other, first -> new Answers()).sent(id, nowMs);
        if (patienceMs > 0) {
          expected.put(other, patienceMs);
        }
      }
    }
    return expected;
  }

  /** A data centre has answered; whether it is one that the network is known to have. */
  boolean reached(String topic, Bytes id, String dataCentre) {
    if (connected.containsKey(dataCentre)) {
      of(topic).computeIfAbsent(dataCentre, first -> new Answers()).answered(id, clock.getAsLong());
    }
    return connected.containsKey(dataCentre);
  }

  private Map<String, Answers> of(String topic) {
    if (topics.size() > MAX_TOPICS) {
      topics.pollFirstEntry();
    }
    Map<String, Answers> answers = topics.computeIfAbsent(topic, first -> new HashMap<>(2));
    answers.keySet().retainAll(connected.keySet());
    return answers;
  }
}
