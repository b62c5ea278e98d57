package io.kaiku.durable.actor;

import io.kaiku.node.protocol.Alarms;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices that a keeper hangs, which its own thread cannot report. It counts checks instead of
 * time, so that a pause of the process triggers nothing. Thread-safe.
 */
final class KeeperWatchdog {
  private static final Logger LOG = LoggerFactory.getLogger(KeeperWatchdog.class);
  private static final int MAX_IDLE_SECONDS = 8;

  private final AtomicInteger idleSeconds = new AtomicInteger();
  private volatile @Nullable String logHang;
  private volatile boolean isClosed;
  private boolean isReported;

  void onProgress() {
    idleSeconds.set(0);
  }

  void onLogChecked(Optional<String> hang) {
    logHang = hang.orElse(null);
  }

  Optional<String> hang() {
    if (isClosed) {
      return Optional.empty();
    }
    return idleSeconds.get() > MAX_IDLE_SECONDS
        ? Optional.of("the keeper makes no progress; check the disk or the database of its store")
        : Optional.ofNullable(logHang);
  }

  /** Checks once a second until it is closed. */
  void start(Alarms alarms, Runnable onHang) {
    var isScheduled = new AtomicBoolean();
    Thread caller = Thread.currentThread();
    var unused =
        alarms.in(
            1_000,
            () -> {
              // An actor system that has terminated runs the task at once.
              if ((isScheduled.get() || !caller.equals(Thread.currentThread())) && check(onHang)) {
                start(alarms, onHang);
              }
            });
    isScheduled.set(true);
  }

  private synchronized boolean check(Runnable onHang) {
    if (isClosed) {
      return false;
    }
    idleSeconds.incrementAndGet();
    Optional<String> hang = hang();
    if (hang.isPresent() && !isReported) {
      LOG.error("{}", hang.get());
      onHang.run();
    } else if (hang.isEmpty() && isReported) {
      LOG.info("the keeper makes progress again");
    }
    isReported = hang.isPresent();
    return true;
  }

  synchronized void close() {
    isClosed = true;
  }
}
