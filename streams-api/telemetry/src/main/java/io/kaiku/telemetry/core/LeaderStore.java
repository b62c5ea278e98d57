package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.telemetry.proto.StoredResult;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The reports and results of one task at its leader.
 *
 * <p>A period is first open, and its sealed reports are appended to a file without a sync. They
 * need no checksum, because a damaged one fails to decrypt. Closing renames the file durably, which
 * fixes the set and the order of its reports. At last a result replaces the file.
 */
final class LeaderStore {
  /** The number of results that are kept. */
  static final int MAX_RESULTS = 400;

  private static final String OPEN = "open";
  private static final String CLOSED = "closed";
  private static final String RESULT = "result";

  private final Disk disk;
  private final PeriodFiles files;
  private final int reportBytes;

  /** The number of reports of each open period, and of each closed one. */
  private final NavigableMap<Long, Integer> open = new TreeMap<>();

  private final NavigableMap<Long, Integer> closed = new TreeMap<>();
  private final List<BatchResult> results = new ArrayList<>();
  private List<BatchResult> newestFirst;

  LeaderStore(Disk disk, TaskConfig task) throws IOException {
    this.disk = disk;
    this.files = new PeriodFiles(disk, task);
    this.reportBytes = SealedReport.uploadBytes(task);
    NavigableSet<Long> concluded = files.periods(RESULT);
    for (long period : concluded) {
      results.add(readResult(period));
      files.delete(period, CLOSED);
    }
    newestFirst = List.copyOf(results.reversed());
    for (long period : files.periods(CLOSED)) {
      closed.put(period, countReports(period, CLOSED));
    }
    for (long period : files.periods(OPEN)) {
      open.put(period, countReports(period, OPEN));
    }
  }

  NavigableSet<Long> openPeriods() {
    return Collections.unmodifiableNavigableSet(open.navigableKeySet());
  }

  NavigableSet<Long> closedPeriods() {
    return Collections.unmodifiableNavigableSet(closed.navigableKeySet());
  }

  /** Returns whether this or a later period has been closed, whatever the clock shows now. */
  boolean isOver(long period) {
    return closed.ceilingKey(period) != null
        || (!results.isEmpty() && results.getLast().period() >= period);
  }

  /** Returns the number of stored reports of a period. */
  int size(long period) {
    return open.getOrDefault(period, closed.getOrDefault(period, 0));
  }

  long pendingReports() {
    return Stream.concat(open.values().stream(), closed.values().stream())
        .mapToLong(Integer::longValue)
        .sum();
  }

  List<BatchResult> results() {
    return newestFirst;
  }

  /** Adds a report to an open period. After a failure, the next report overwrites what is left. */
  void append(long period, Bytes report) throws IOException {
    String path = files.path(period, OPEN);
    if (!open.containsKey(period)) {
      disk.create(path);
      open.put(period, 0);
    }
    disk.write(path, (long) size(period) * reportBytes, report);
    open.put(period, size(period) + 1);
  }

  /** Returns the reports of a period from an index on, as many as fit into a job. */
  List<Bytes> read(long period, int from) throws IOException {
    int count = Math.min(TelemetryMessage.MAX_JOB_REPORTS, size(period) - from);
    String path = files.path(period, open.containsKey(period) ? OPEN : CLOSED);
    Bytes all = disk.read(path, (long) from * reportBytes, count * reportBytes);
    if (all.size() != count * reportBytes) {
      throw new IOException(disk + "/" + path + " has been truncated");
    }
    List<Bytes> reports = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      reports.add(all.slice(i * reportBytes, (i + 1) * reportBytes));
    }
    return reports;
  }

  void close(long period) throws IOException {
    files.publish(files.path(period, OPEN), files.path(period, CLOSED));
    closed.put(period, size(period));
    open.remove(period);
  }

  /** Stores the result of the oldest closed period durably, and deletes its reports. */
  void conclude(BatchResult result) throws IOException {
    StoredResult stored =
        StoredResult.newBuilder()
            .setReports(result.reports())
            .setRejected(result.rejected())
            .addAllCounts(result.counts())
            .setWithheld(result.withheld())
            .build();
    files.put(result.period(), RESULT, ProtoBytes.encode(stored));
    files.delete(result.period(), CLOSED);
    closed.remove(result.period());
    results.add(result);
    while (results.size() > MAX_RESULTS) {
      files.delete(results.removeFirst().period(), RESULT);
    }
    newestFirst = List.copyOf(results.reversed());
  }

  private int countReports(long period, String kind) throws IOException {
    return Math.toIntExact(disk.size(files.path(period, kind)) / reportBytes);
  }

  private BatchResult readResult(long period) throws IOException {
    Bytes content = files.get(period, RESULT).orElse(null);
    if (content == null) {
      return new BatchResult(period, 0, 0, List.of(), "the file of the result is damaged");
    }
    StoredResult stored = StoredResult.parseFrom(content.toArray());
    return new BatchResult(
        period,
        stored.getReports(),
        stored.getRejected(),
        stored.getCountsList(),
        stored.getWithheld());
  }
}
