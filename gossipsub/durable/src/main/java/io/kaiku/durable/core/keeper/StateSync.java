package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;

/**
 * Syncs a topic's store, and holds back the responses that depend on the sync. They leave in the
 * order in which they were added.
 *
 * <p>Consumers change the state of an ordered topic several times a second. Those changes are
 * synced in the background, because the keeper's thread also acknowledges the events of all topics.
 */
final class StateSync {
  /**
   * After this time the keeper waits for a sync, so that its watchdog notices a disk that hangs.
   */
  static final long MAX_BACKGROUND_MS = 500;

  private final KeeperContext context;
  private final Deque<Map.Entry<PeerId, DurableMessage>> responses = new ArrayDeque<>(0);

  /** The number of responses that the sync in the background covers. */
  private int covered;

  private long startedMs;
  private boolean isRunning;
  private boolean isPollScheduled;
  private boolean hasChanges;
  private boolean mustWait;

  StateSync(KeeperContext context) {
    this.context = context;
  }

  /** Records a change that must be durable before the keeper serves its readers again. */
  void requireNow() {
    mustWait = true;
  }

  /** Records a change on which only the responses depend. */
  void requireInBackground() {
    hasChanges = true;
  }

  boolean isRequired() {
    return hasChanges || mustWait;
  }

  void respond(PeerId to, DurableMessage response) {
    responses.add(Map.entry(to, response));
  }

  void onPollFired() {
    isPollScheduled = false;
  }

  /** Syncs as required, and sends the responses whose changes are durable. */
  void advance() {
    if (isRunning && !context.store.isSyncingState()) {
      isRunning = false;
      release(covered);
    }
    if (context.order.isSealed()) { // No log makes its batches durable.

      context.store.sync();
    } else if (mustWait || (isRunning && context.nowMs - startedMs >= MAX_BACKGROUND_MS)) {
      context.store.syncState();
    } else if (isRunning || (hasChanges && start())) {
      schedulePoll();
      return;
    }
    isRunning = false;
    hasChanges = false;
    mustWait = false;
    release(responses.size());
  }

  /** Starts a sync, and returns whether it is still under way. */
  private boolean start() {
    context.store.startStateSync();
    hasChanges = false;
    covered = responses.size();
    startedMs = context.nowMs;
    isRunning = context.store.isSyncingState();
    return isRunning;
  }

  private void schedulePoll() {
    if (!isPollScheduled) {
      isPollScheduled = true;
      context.out.after(2 + (context.nowMs - startedMs) / 2, KeeperTimer.Kind.POLL);
    }
  }

  private void release(int count) {
    for (int i = 0; i < count; i++) {
      var response = responses.remove();
      context.out.send(response.getKey(), response.getValue());
    }
  }
}
