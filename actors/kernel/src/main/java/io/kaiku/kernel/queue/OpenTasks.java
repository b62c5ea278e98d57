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
  private final Backlog<J> backlog;
  private int calls;
  private int storing;

  OpenTasks(QueuePolicy policy, Backlog<J> backlog) {
    this.policy = policy;
    this.backlog = backlog;
  }

  List<Task<J>> all() {
    return tasks;
  }

  boolean mayCall() {
    return calls < policy.concurrency() && (!policy.acknowledgesExplicitly() || backlog.hasRoom());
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
    }
    if (needsAcknowledgement(task)) {
      backlog.add(task);
    }
  }

  void onSettled(Task<J> task) {
    task.settled = true;
    if (needsAcknowledgement(task)) {
      backlog.remove(task);
    }
    removeIfOver(task);
  }

  boolean needsAcknowledgement(Task<J> task) {
    return policy.acknowledgesExplicitly() && !task.storesDeadLetter;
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
