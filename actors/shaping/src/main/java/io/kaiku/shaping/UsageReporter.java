package io.kaiku.shaping;

import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.Accounting;
import io.kaiku.node.traffic.Usage;
import java.util.LinkedHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Calls the accounting hook with one report at a time. It keeps only the latest report of each
 * grant, and repeats those that failed. Thread-safe.
 */
final class UsageReporter {
  /** The most grants whose reports may wait. Beyond that, the oldest report is dropped. */
  static final int MAX_WAITING = 16_384;

  private final Accounting hook;
  private final long retryMs;
  private final SerialExecutor executor =
      SerialExecutor.onVirtualThreads("kaiku-accounting", this::drain);
  private final LinkedHashMap<String, Waiting> due = new LinkedHashMap<>();
  private final LinkedHashMap<String, Waiting> failed = new LinkedHashMap<>();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private boolean retryScheduled;
  private boolean stopping;

  private record Waiting(Usage usage, Tools tools) {
    void warn(String event, String problem) {
      tools.counters().count(event);
      tools
          .log()
          .warn(
              event,
              usage.request().peer(),
              () ->
                  "the report of "
                      + usage.bytes()
                      + " bytes for grant "
                      + usage.id()
                      + " "
                      + problem);
    }
  }

  UsageReporter(Accounting hook, long retryMs) {
    this.hook = hook;
    this.retryMs = retryMs;
  }

  synchronized void offer(Usage usage, Tools tools) {
    failed.remove(usage.id());
    due.put(usage.id(), new Waiting(usage, tools));
    if (due.size() + failed.size() > MAX_WAITING) {
      (failed.isEmpty() ? due : failed)
          .pollFirstEntry()
          .getValue()
          .warn(
              "traffic.report_dropped",
              "was dropped, because the accounting hook is too slow or keeps failing");
    }
    executor.wake();
  }

  /** Makes a last attempt with each waiting report, and completes afterwards. */
  synchronized CompletionStage<Void> stop() {
    stopping = true;
    retry();
    return drained;
  }

  private void drain() {
    for (Waiting next = poll(); next != null; next = poll()) {
      try {
        hook.record(next.usage);
      } catch (Exception | Error thrown) {
        onFailure(next, thrown);
      }
      executor.afterCallback();
    }
    if (isDrained()) {
      drained.complete(null);
    }
  }

  private synchronized @Nullable Waiting poll() {
    return due.isEmpty() ? null : due.pollFirstEntry().getValue();
  }

  private synchronized boolean isDrained() {
    return stopping && due.isEmpty();
  }

  private synchronized void onFailure(Waiting report, Throwable thrown) {
    report.warn(
        "traffic.accounting_failed",
        (stopping ? "is lost" : "will be repeated")
            + ", because the accounting hook failed: "
            + thrown);
    // Any other report is followed by a newer one.
    if (report.usage.isFinal() && !stopping) {
      failed.put(report.usage.id(), report);
      if (!retryScheduled) {
        retryScheduled = true;
        var unused = report.tools.alarms().in(retryMs, this::retry);
      }
    }
  }

  private synchronized void retry() {
    retryScheduled = false;
    due.putAll(failed);
    failed.clear();
    executor.wake();
  }
}
