package io.kaiku.records.core;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides when operations run. Those of callers precede those in the background, and the writes of
 * one slot run one at a time, in order.
 */
final class OperationQueue {
  /** Half of what a server accepts from one peer by default, which leaves room for stragglers. */
  static final int MAX_RUNNING = 16;

  private static final int MAX_BACKGROUND = 4;

  private final Deque<RecordOperation> foreground = new ArrayDeque<>();
  private final Deque<RecordOperation> background = new ArrayDeque<>();
  private final Set<RecordOperation> running = new LinkedHashSet<>();
  private final Set<SlotId> slotsInProgress = new LinkedHashSet<>();

  /** The number of queued and running writes of each slot. */
  private final Map<SlotId, Integer> writes = new LinkedHashMap<>();

  private int runningInBackground;

  void add(RecordOperation operation) {
    (isBackground(operation) ? background : foreground).add(operation);
    if (operation instanceof WriteOperation write) {
      writes.merge(write.slot(), 1, Integer::sum);
    }
  }

  /** Returns whether a write of the slot is queued or running. */
  boolean hasWrite(SlotId slot) {
    return writes.containsKey(slot);
  }

  /** Returns the next operation that may start, which then counts as running, or null. */
  @Nullable RecordOperation next() {
    if (running.size() >= MAX_RUNNING) {
      return null;
    }
    RecordOperation next = poll(foreground);
    if (next == null && runningInBackground < MAX_BACKGROUND) {
      next = poll(background);
    }
    if (next != null) {
      running.add(next);
      runningInBackground += isBackground(next) ? 1 : 0;
    }
    return next;
  }

  private @Nullable RecordOperation poll(Deque<RecordOperation> queue) {
    for (var candidates = queue.iterator(); candidates.hasNext(); ) {
      RecordOperation candidate = candidates.next();
      if (!(candidate instanceof WriteOperation write) || slotsInProgress.add(write.slot())) {
        candidates.remove();
        return candidate;
      }
    }
    return null;
  }

  void finished(RecordOperation operation) {
    running.remove(operation);
    runningInBackground -= isBackground(operation) ? 1 : 0;
    if (operation instanceof WriteOperation write) {
      slotsInProgress.remove(write.slot());
      writes.computeIfPresent(write.slot(), (slot, count) -> count == 1 ? null : count - 1);
    }
  }

  private static boolean isBackground(RecordOperation operation) {
    return operation.requestId == RecordOperation.BACKGROUND;
  }
}
