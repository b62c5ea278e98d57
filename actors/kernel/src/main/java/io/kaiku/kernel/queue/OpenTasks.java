package io.kaiku.kernel.queue;

import java.util.ArrayList;
import java.util.List;

/**
 * The tasks of a {@link KeyedQueue} that have not both returned and been settled, and the limits on
 * their number.
 */
final class OpenTasks<J extends Job<J>> {
  /** The most dead letters that are being stored at a time. They need no call of the handler. */
  private static final int MAX_STORING = 64;

  private final QueuePolicy policy;
  private final List<Task<J>> tasks = new ArrayList<>();
  private int calls;
  private int unsettled;
  private int storing;

  OpenTasks(QueuePolicy policy) {
    this.policy = policy;
  }

  List<Task<J>> all() {
    return tasks;
  }

  boolean mayCall() {
    return calls < policy.concurrency()
        && (!policy.acknowledgesExplicitly() || unsettled < policy.maxUnacknowledged());
  }

  boolean mayStore() {
    return storing < MAX_STORING;
  }

  /** Returns whether every permitted call is running, and has ignored its interrupt. */
  boolean areAllStuck(long nowMs) {
    return calls == policy.concurrency()
        && tasks.stream()
            .filter(task -> !task.returned && !task.storesDeadLetter)
            .allMatch(task -> task.overdue && nowMs - task.deadlineMs >= QueuePolicy.GRACE_MS);
  }

  void add(Task<J> task) {
    task.slot = tasks.size();
    tasks.add(task);
    if (task.storesDeadLetter) {
      storing++;
    } else {
      calls++;
      unsettled++;
    }
  }

  void onSettled(Task<J> task) {
    task.settled = true;
    unsettled -= task.storesDeadLetter ? 0 : 1;
    removeIfOver(task);
  }

  void onReturned(Task<J> task) {
    task.returned = true;
    if (task.storesDeadLetter) {
      storing--;
    } else {
      calls--;
    }
    removeIfOver(task);
  }

  private void removeIfOver(Task<J> task) {
    if (task.settled && task.returned) {
      Task<J> last = tasks.getLast();
      last.slot = task.slot;
      tasks.set(task.slot, last);
      tasks.removeLast();
    }
  }
}
