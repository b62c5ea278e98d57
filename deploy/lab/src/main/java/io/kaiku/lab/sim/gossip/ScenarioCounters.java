package io.kaiku.lab.sim.gossip;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.stream.Stream;

/** What the peers of a shard have counted. Nothing but sums, so shards are added in any order. */
final class ScenarioCounters {
  /** Each is a row of numbers; most have only one. */
  enum Of {
    DUE,
    COPIES,
    CONTROL_BYTES,
    FIRST_COPIES,
    EXCHANGE_DIALS,
    /** By milliseconds after the publish. */
    LATENCY,
    /** Deliveries and their milliseconds, by the second of the publish. */
    DELIVERIES,
    DELAY,
    /** By the links that were crossed. */
    HOPS,
    /** By the data centre that sends, times their number, and the one that receives. */
    CROSSINGS,
    /** Members of the meshes of victims at their heartbeats, by the second. */
    MESH,
    SYBILS_IN_MESH,
    /** By the ordinal of a refusal. */
    REFUSED
  }

  private final Map<Of, long[]> rows = new EnumMap<>(Of.class);

  void add(Of what, int at, long amount) {
    long[] row = rows.get(what);
    if (row == null || at >= row.length) {
      row = Arrays.copyOf(row(what), at + 1);
      rows.put(what, row);
    }
    row[at] += amount;
  }

  long[] row(Of what) {
    return rows.getOrDefault(what, new long[0]);
  }

  long at(Of what, int at) {
    return at < row(what).length ? row(what)[at] : 0;
  }

  long total(Of what) {
    return Arrays.stream(row(what)).sum();
  }

  /** The first place up to which a row has this share of its total. */
  int quantile(Of what, double share) {
    long left = (long) Math.ceil(share * (double) total(what));
    int at = 0;
    for (long amount : row(what)) {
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
            Stream.of(Of.values())
                .mapToInt(what -> Integer.BYTES + Long.BYTES * row(what).length)
                .sum());
    for (Of what : Of.values()) {
      out.putInt(row(what).length);
      Arrays.stream(row(what)).forEach(out::putLong);
    }
    return out.array();
  }

  void addEncoded(byte[] other) {
    var in = ByteBuffer.wrap(other);
    for (Of what : Of.values()) {
      int length = in.getInt();
      if (length > 0) {
        add(what, length - 1, 0);
      }
      for (int at = 0; at < length; at++) {
        add(what, at, in.getLong());
      }
    }
  }
}
