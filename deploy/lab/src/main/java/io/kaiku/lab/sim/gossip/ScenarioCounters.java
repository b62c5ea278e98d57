package io.kaiku.lab.sim.gossip;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.stream.Stream;

/** The counters of one shard. They are sums or maxima, so shards can be merged in any order. */
final class ScenarioCounters {
  /** The counters. Each is an array; those without a documented index use only element 0. */
  enum Counter {
    EXPECTED,
    COPIES,
    CONTROL_BYTES,
    FIRST_COPIES,
    EXCHANGE_DIALS,
    /** Deliveries, indexed by latency in milliseconds. */
    LATENCY,
    /**
     * Deliveries, indexed by the second of the publish. {@code DELAY} sums their latencies in the
     * same way.
     */
    DELIVERIES,
    DELAY,
    /** Deliveries, indexed by hop count. */
    HOPS,
    /** Copies between data centres, indexed by {@code sender * dataCentres + receiver}. */
    CROSSINGS,
    /**
     * The mesh sizes of victims at their heartbeats, indexed by second. {@code SYBILS_IN_MESH}
     * counts the sybils among them.
     */
    MESH,
    SYBILS_IN_MESH,
    /** Rejected input, indexed by the ordinal of the reason. */
    REJECTED,
    /** The latency in milliseconds of the last expected delivery, indexed by message. */
    LAST_DELIVERY,
    CRASHES,
    OUTAGES,
    /** The longest time from the end of an outage to the delivery of an earlier event. */
    CATCH_UP_MS,
    REPAIRED,
    /** The subscriptions that {@link StreamAudit} has checked. Its findings follow. */
    HISTORIES,
    CHECKED,
    LOST,
    MISSED,
    DUPLICATED,
    REORDERED,
    INVENTED;

    private boolean isMaximum() {
      return this == LAST_DELIVERY || this == CATCH_UP_MS;
    }
  }

  private final Map<Counter, long[]> rows = new EnumMap<>(Counter.class);

  /** Adds to a sum, or raises a maximum. */
  void add(Counter counter, int at, long amount) {
    long[] row = rows.get(counter);
    if (row == null || at >= row.length) {
      row = Arrays.copyOf(row(counter), at + 1);
      rows.put(counter, row);
    }
    row[at] = counter.isMaximum() ? Math.max(row[at], amount) : row[at] + amount;
  }

  long[] row(Counter counter) {
    return rows.getOrDefault(counter, new long[0]);
  }

  long at(Counter counter, int at) {
    return at < row(counter).length ? row(counter)[at] : 0;
  }

  long total(Counter counter) {
    return Arrays.stream(row(counter)).sum();
  }

  /**
   * Returns the lowest index at which a counter's cumulative sum reaches this share of its total.
   */
  int quantile(Counter counter, double share) {
    long left = (long) Math.ceil(share * (double) total(counter));
    int at = 0;
    for (long amount : row(counter)) {
      left -= amount;
      if (left <= 0) {
        break;
      }
      at++;
    }
    return at;
  }

  byte[] encoded() {
    var out =
        ByteBuffer.allocate(
            Stream.of(Counter.values())
                .mapToInt(counter -> Integer.BYTES + Long.BYTES * row(counter).length)
                .sum());
    for (Counter counter : Counter.values()) {
      out.putInt(row(counter).length);
      Arrays.stream(row(counter)).forEach(out::putLong);
    }
    return out.array();
  }

  void addEncoded(byte[] other) {
    var in = ByteBuffer.wrap(other);
    for (Counter counter : Counter.values()) {
      int length = in.getInt();
      if (length > 0) {
        add(counter, length - 1, 0);
      }
      for (int at = 0; at < length; at++) {
        add(counter, at, in.getLong());
      }
    }
  }
}
