package io.kaiku.payments;

import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Alarms;
import java.io.IOException;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes a seller's stored receipts to its {@link Settlement}, and closes the sales that have
 * ended. Thread-safe.
 */
final class Settler {

  private static final Logger LOG = LoggerFactory.getLogger(Settler.class);
  private static final long RETRY_MS = 5_000;

  /** The sales that are running are settled at every so many retries. */
  private static final int RETRIES_PER_INTERIM = 12;

  private final ReceiptFiles files;
  private final Alarms alarms;
  private final Set<String> running = ConcurrentHashMap.newKeySet();
  private final DrainLoop loop = new DrainLoop(this::settle);
  private final AtomicBoolean isInterimDue = new AtomicBoolean();
  private final LogThrottle failureLog = new LogThrottle();
  private volatile @Nullable Settlement settlement;
  private volatile boolean isStopped;

  Settler(ReceiptFiles files, Alarms alarms) {
    this.files = files;
    this.alarms = alarms;
  }

  void start(Settlement chosen) {
    boolean isFirst = settlement == null;
    settlement = chosen;
    if (isFirst) {
      tick(0);
    }
  }

  void stop() {
    isStopped = true;
  }

  private void tick(int count) {
    if (!isStopped) {
      isInterimDue.compareAndSet(false, count == 0);
      wake();
      var unused =
          alarms.in(
              RETRY_MS,
              () -> Thread.ofVirtual().start(() -> tick((count + 1) % RETRIES_PER_INTERIM)));
    }
  }

  void onOpened(String id) {
    running.add(id);
  }

  void store(String id, SignedReceipt receipt) throws IOException {
    files.put(id, receipt);
  }

  void onEnded(String id) {
    running.remove(id);
    wake();
  }

  private void wake() {
    if (settlement != null) {
      loop.signal(Thread.ofVirtual().name("kaiku-settlement")::start);
    }
  }

  private void settle() {
    boolean includesRunning = isInterimDue.getAndSet(false);
    try {
      for (String id : files.openIds()) {
        boolean hasEnded = !running.contains(id);
        if (!isStopped && (hasEnded || includesRunning)) {
          settle(id, hasEnded);
        }
      }
    } catch (IOException e) {
      report(e);
    }
  }

  private void settle(String id, boolean hasEnded) {
    try {
      SignedReceipt receipt = files.read(id);
      Objects.requireNonNull(settlement).settle(receipt);
      if (hasEnded && !isStopped) {
        files.close(id, receipt);
      }
    } catch (Exception | Error e) {
      report(e);
    }
  }

  private void report(Throwable cause) {
    if (!isStopped && failureLog.isDue()) {
      LOG.warn("a receipt cannot be settled now; it stays stored, and is tried again", cause);
    }
  }
}
