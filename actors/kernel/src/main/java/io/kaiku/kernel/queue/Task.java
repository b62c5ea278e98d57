package io.kaiku.kernel.queue;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One call of a handler, or the storing of one dead letter. Its keys wait until it is
 * <em>settled</em> with an {@link Outcome}.
 */
public final class Task<J extends Job<J>> {
  final List<J> jobs;
  final boolean storesDeadLetter;

  /** Counts the tasks of its queue, from 1. */
  long number;

  long startMs;
  long deadlineMs = Long.MAX_VALUE;
  boolean isExtended;
  boolean overdue;
  boolean revoked;

  /** Whether {@link KeyedQueue#expire} has yet to report that it is revoked. */
  boolean isNewlyRevoked;

  boolean settled;
  boolean returned;

  /** Whether its deadline has settled it, and the application has not responded since. */
  boolean hasExpired;

  private Runnable unansweredListener = () -> {};

  /** Its index among the open tasks of the queue. */
  int slot;

  /** Its neighbours in the {@link Backlog}. */
  @Nullable Task<J> previous;

  @Nullable Task<J> next;

  /** When the application has last responded to an earlier task. It applies to later ones too. */
  long progressMs = Long.MIN_VALUE;

  Task(List<J> jobs, boolean storesDeadLetter) {
    this.jobs = jobs;
    this.storesDeadLetter = storesDeadLetter;
  }

  /** Returns its jobs in their order. Only a batch has several. */
  public List<J> jobs() {
    return jobs;
  }

  public boolean storesDeadLetter() {
    return storesDeadLetter;
  }

  /**
   * Sets what its runner calls if the task ends without a response of the application. Only the
   * call of the task may set it, and it must not block.
   */
  public void whenUnanswered(Runnable listener) {
    unansweredListener = listener;
  }

  /** Runs the listener of {@link #whenUnanswered}. */
  public void notifyUnanswered() {
    unansweredListener.run();
  }

  /** Returns whether another consumer may get its keys, because the lease of its source is lost. */
  public boolean isRevoked() {
    return revoked;
  }

  /** Returns whether its call has passed the deadline, and must be interrupted. */
  public boolean isOverdue() {
    return overdue;
  }
}
