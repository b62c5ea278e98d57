package io.kaiku.queue.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Predicate;

/**
 * The placeholders of the recent events in one bucket that no known member of a queue group wants.
 * A member receives events before the others learn its filter, so it may turn out to want them. Not
 * thread-safe.
 */
final class SkippedEvents<E> {
  static final int MAX_EVENTS = 512;
  static final long TTL_MS = 30_000;

  /** The events that the position of the bucket had not passed when it was last checked. */
  private final Deque<QueueGroupJob<E>> ahead = new ArrayDeque<>(0);

  /** The events that the local member has moved the position past, and so may delegate. */
  private final Deque<QueueGroupJob<E>> passed = new ArrayDeque<>(0);

  void addAhead(QueueGroupJob<E> job) {
    makeRoom();
    ahead.add(job);
  }

  void addPassed(QueueGroupJob<E> job) {
    makeRoom();
    passed.add(job);
  }

  /** Records that the local member has moved the position. */
  void onPassedLocally() {
    if (!ahead.isEmpty()) {
      passed.addAll(takeAhead(QueueGroupJob::isPassed));
    }
  }

  /** Records that another member has moved the position. */
  void onPassedRemotely() {
    ahead.removeIf(QueueGroupJob::isPassed);
  }

  /** Removes and returns some of the events that the position has not passed. */
  List<QueueGroupJob<E>> takeAhead(Predicate<QueueGroupJob<E>> selected) {
    return take(ahead, selected);
  }

  /** Removes and returns some of the events that the local member has passed. */
  List<QueueGroupJob<E>> takePassed(Predicate<QueueGroupJob<E>> selected) {
    return take(passed, selected);
  }

  void expire(long nowMs) {
    expire(ahead, nowMs);
    expire(passed, nowMs);
  }

  private void expire(Deque<QueueGroupJob<E>> queue, long nowMs) {
    while (!queue.isEmpty() && nowMs - queue.element().receivedMs >= TTL_MS) {
      queue.remove();
    }
  }

  private void makeRoom() {
    if (ahead.size() + passed.size() >= MAX_EVENTS) {
      (passed.isEmpty() ? ahead : passed).remove();
    }
  }

  private List<QueueGroupJob<E>> take(
      Deque<QueueGroupJob<E>> queue, Predicate<QueueGroupJob<E>> selected) {
    List<QueueGroupJob<E>> taken = new ArrayList<>(0);
    for (int remaining = queue.size(); remaining > 0; remaining--) {
      QueueGroupJob<E> job = queue.remove();
      (selected.test(job) ? taken : queue).add(job);
    }
    return taken;
  }
}
