package io.kaiku.overlay;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.overlay.core.Durations;
import io.kaiku.overlay.core.OperationReport;
import io.kaiku.overlay.core.OperationReport.Entry;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Counts the operations of this peer for its status reports, and only while it sends some. It keeps
 * the current period and the previous one, so a report covers the last 30 to 60 s. Thread-safe.
 */
public final class RecentOperations {
  static final long PERIOD_MS = 30_000;

  private static final int MAX_KEYS = 512;

  /** Failures come first, so that they are the last to be omitted. */
  private static final Comparator<Tally> BY_IMPORTANCE =
      Comparator.comparingLong((Tally tally) -> tally.errors)
          .thenComparingLong(tally -> tally.count)
          .reversed();

  private Period previous = new Period(0);
  private Period current = new Period(0);
  private volatile boolean isRecording;
  private volatile boolean isObserved;

  private record Period(long startMs, Map<OperationReport.Key, Tally> tallies) {
    Period(long startMs) {
      this(startMs, new LinkedHashMap<>());
    }
  }

  private static final class Tally {
    final long[] buckets = new long[Durations.BUCKETS];

    /** The latest servers, the newest last. */
    final SequencedSet<PeerId> servers = new LinkedHashSet<>();

    long count;
    long errors;

    void addServer(PeerId server) {
      servers.addLast(server);
      if (servers.size() > OperationReport.MAX_SERVERS) {
        servers.removeFirst();
      }
    }

    void add(Tally later) {
      Arrays.setAll(buckets, bucket -> buckets[bucket] + later.buckets[bucket]);
      later.servers.forEach(this::addServer);
      count += later.count;
      errors += later.errors;
    }

    Entry toEntry(OperationReport.Key key, Predicate<PeerId> isListed) {
      List<String> ids = servers.stream().filter(isListed).map(PeerId::toString).toList();
      return new Entry(key, ids, errors, Durations.of(buckets));
    }
  }

  /** Sets whether the peer observes its operations. Otherwise its reports do not mention them. */
  public void setObserved(boolean observed) {
    isObserved = observed;
  }

  /** Returns whether {@link #add} has an effect. */
  public boolean isRecording() {
    return isRecording;
  }

  /**
   * Counts an operation that has ended.
   *
   * @param weight the number of operations for which its duration stands; 0 if it was not timed
   */
  public synchronized void add(
      OperationReport.Key key, @Nullable PeerId server, int weight, long nanos, boolean hasFailed) {
    Map<OperationReport.Key, Tally> tallies = current.tallies;
    if (!isRecording || (tallies.size() == MAX_KEYS && !tallies.containsKey(key))) {
      return;
    }
    Tally tally = tallies.computeIfAbsent(key, first -> new Tally());
    tally.buckets[Durations.bucketOf(nanos)] += weight;
    tally.count += weight;
    tally.errors += hasFailed ? 1 : 0;
    if (server != null) {
      tally.addServer(server);
    }
  }

  /** Starts or stops recording, and discards the counts. */
  synchronized void setRecording(boolean recording, long nowMs) {
    isRecording = recording;
    previous = new Period(nowMs);
    current = new Period(nowMs);
  }

  /**
   * Returns the counts, or null if the peer does not observe its operations.
   *
   * @param isListed whether the report may name a server
   */
  synchronized @Nullable OperationReport report(long nowMs, Predicate<PeerId> isListed) {
    if (nowMs - current.startMs >= PERIOD_MS) {
      previous = current;
      current = new Period(nowMs);
    }
    if (!isObserved) {
      return null;
    }
    Map<OperationReport.Key, Tally> sums = new LinkedHashMap<>();
    for (Period period : List.of(previous, current)) {
      period.tallies.forEach(
          (key, tally) -> sums.computeIfAbsent(key, first -> new Tally()).add(tally));
    }
    return new OperationReport(
        nowMs - previous.startMs,
        sums.entrySet().stream()
            .sorted(Map.Entry.comparingByValue(BY_IMPORTANCE))
            .limit(OperationReport.MAX_ENTRIES)
            .map(sum -> sum.getValue().toEntry(sum.getKey(), isListed))
            .toList(),
        sums.size() > OperationReport.MAX_ENTRIES);
  }
}
