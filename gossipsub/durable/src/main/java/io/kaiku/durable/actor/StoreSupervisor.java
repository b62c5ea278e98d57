package io.kaiku.durable.actor;

import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.node.metrics.LogThrottle;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns the store of a keeper, and reopens it with exponential back-off after a failure. Reopening
 * takes the lock and runs the recovery of a start, so nothing that was only in memory survives.
 *
 * <p>The attempts run on a thread of their own, so that the keeper can refuse requests meanwhile.
 * Thread-safe.
 */
final class StoreSupervisor {
  private static final Logger LOG = LoggerFactory.getLogger(StoreSupervisor.class);
  private static final Backoff BACKOFF = new Backoff(100, 10_000);

  /** How long a store must have worked for the back-off to start anew. */
  private static final long STABLE_MS = 60_000;

  /** How long closing waits for an attempt. A slower attempt closes its own store. */
  private static final long CLOSE_TIMEOUT_MS = 5_000;

  private final StoreSettings settings;
  private final Runnable onReopened;
  final Bytes id;
  private final LogThrottle failureLog = new LogThrottle();
  private final CountDownLatch closed = new CountDownLatch(1);
  private EventStore current;
  private @Nullable EventStore reopened;

  /** Not null from a failure until the reopened store is taken. */
  private @Nullable Thread opener;

  private long delayMs;
  private long resumedMs;
  private boolean failureLogged;
  private volatile @Nullable String failure;

  /**
   * Opens or creates the store on the calling thread.
   *
   * @param onReopened runs when {@link #takeReopened} has a store
   */
  StoreSupervisor(StoreSettings settings, Runnable onReopened) {
    this.settings = settings;
    this.onReopened = onReopened;
    this.current = settings.open();
    this.id = current.id();
  }

  /** Returns the store, which throws on every use while it is being reopened. */
  synchronized EventStore current() {
    return current;
  }

  /** Returns the cause of the failure or of the last failed attempt, until the keeper resumes. */
  Optional<String> failure() {
    return Optional.ofNullable(failure);
  }

  /** Closes the store and starts to reopen it. Returns false if that is already under way. */
  synchronized boolean onFailed(String cause) {
    if (opener != null) {
      return false;
    }
    if (failure == null && KeeperActor.monotonicMs() - resumedMs >= STABLE_MS) {
      delayMs = 0;
    }
    report(cause);
    release(current);
    opener = Thread.ofPlatform().daemon().name("kaiku-store-opener").start(this::reopen);
    return true;
  }

  /** Makes a reopened store the current one, and returns whether there was one. */
  synchronized boolean takeReopened() {
    if (reopened == null) {
      return false;
    }
    current = reopened;
    reopened = null;
    opener = null;
    return true;
  }

  /** Ends the failure, unless the reopened store has already failed again. */
  synchronized void onResumed() {
    if (opener == null && failure != null) {
      failure = null;
      resumedMs = KeeperActor.monotonicMs();
      if (failureLogged) {
        LOG.info("the keeper has reopened its store, and accepts requests again");
        failureLogged = false;
      }
    }
  }

  private void reopen() {
    try {
      while (!closed.await(nextDelayMs(), TimeUnit.MILLISECONDS)) {
        try {
          handOver(recover());
          return;
        } catch (RuntimeException | OutOfMemoryError e) {
          report(Causes.describe(e));
        }
      }
    } catch (InterruptedException e) {
      LOG.error("reopening the store was interrupted; restart this peer");
    }
  }

  private synchronized long nextDelayMs() {
    delayMs = BACKOFF.nextMs(delayMs);
    return delayMs;
  }

  private EventStore recover() {
    EventStore store = settings.reopen();
    try {
      if (!store.id().equals(id)) {
        throw new StoreException.Failed(
            "the store has been replaced by another one; bring back the original, or restart this"
                + " peer to use the replacement",
            null);
      }
      List.copyOf(store.topics()).forEach(store::topic);
      return store;
    } catch (RuntimeException | Error e) {
      release(store);
      throw e;
    }
  }

  private synchronized void handOver(EventStore store) {
    if (closed.getCount() == 0) {
      release(store);
    } else {
      reopened = store;
      onReopened.run();
    }
  }

  /** Logs each new cause until the back-off is at its limit, and otherwise one in a minute. */
  private synchronized void report(String cause) {
    boolean isDue = failureLog.record(1, KeeperActor.monotonicMs()) > 0;
    if (isDue || (delayMs < BACKOFF.maxMs() && !cause.equals(failure))) {
      LOG.error("the keeper refuses requests until it has reopened its store: {}", cause);
      failureLogged = true;
    }
    failure = cause;
  }

  /** Ends the attempts and closes the store, which must no longer be in use. Idempotent. */
  void close() {
    Thread running;
    synchronized (this) {
      closed.countDown();
      running = opener;
      release(reopened != null ? reopened : current);
    }
    if (running != null) {
      try {
        running.join(CLOSE_TIMEOUT_MS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private static void release(EventStore store) {
    try {
      store.close();
    } catch (StoreException e) {
      LOG.error("the store was not closed cleanly: {}", e.getMessage());
    }
  }
}
