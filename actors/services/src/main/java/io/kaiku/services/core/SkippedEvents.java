package io.kaiku.services.core;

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
  private final Deque<GroupJob<E>> ahead = new ArrayDeque<>(0);

  /** The events that the local member has moved the position past, and so may delegate. */
  private final Deque<GroupJob<E>> passed = new ArrayDeque<>(0);

  void addAhead(GroupJob<E> job) {
    makeRoom();
    ahead.add(job);
  }

  void addPassed(GroupJob<E> job) {
    makeRoom();
    passed.add(job);
  }

  /** Records that the local member has moved the position. */
  void onPassedLocally() {
    if (!ahead.isEmpty()) {
      passed.addAll(takeAhead(GroupJob::isPassed));
    }
  }

  /** Records that another member has moved the position. */
  void onPassedRemotely() {
    ahead.removeIf(GroupJob::isPassed);
  }

  /** Removes and returns some of the events that the position has not passed. */
  List<GroupJob<E>> takeAhead(Predicate<GroupJob<E>> selected) {
    return take(ahead, selected);
  }

  /** Removes and returns some of the events that the local member has passed. */
  List<GroupJob<E>> takePassed(Predicate<GroupJob<E>> selected) {
    return take(passed, selected);
  }

  void expire(long nowMs) {
    expire(ahead, nowMs);
    expire(passed, nowMs);
  }

  private void expire(Deque<GroupJob<E>> queue, long nowMs) {
    while (!queue.isEmpty() && nowMs - queue.element().receivedMs >= TTL_MS) {
      queue.remove();
    }
  }

  private void makeRoom() {
    if (ahead.size() + passed.size() >= MAX_EVENTS) {
      (passed.isEmpty() ? ahead : passed).remove();
    }
  }

  private List<GroupJob<E>> take(Deque<GroupJob<E>> queue, Predicate<GroupJob<E>> selected) {
    List<GroupJob<E>> taken = new ArrayList<>(0);
    for (int remaining = queue.size(); remaining > 0; remaining--) {
      GroupJob<E> job = queue.remove();
      (selected.test(job) ? taken : queue).add(job);
    }
    return taken;
  }
}
