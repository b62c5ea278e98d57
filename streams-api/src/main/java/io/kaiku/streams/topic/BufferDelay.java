package io.kaiku.streams.topic;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Estimates how long the events of a subscription wait, from samples of its counters, so that no
 * event needs a timestamp. The result is too low by up to the time between two samples.
 */
final class BufferDelay {
  private static final int MAX_SAMPLES = 64;

  /** The samples whose last event is still waiting. */
  private final Deque<Sample> samples = new ArrayDeque<>();

  private record Sample(long offered, long atMs) {}

  /** Takes a sample, and returns the age of the oldest one that has waiting events. */
  synchronized long sample(Subscription.Counts counts, long nowMs) {
    long passed = counts.offered() - counts.waiting();
    while (!samples.isEmpty() && samples.getFirst().offered <= passed) {
      samples.removeFirst();
    }
    if (counts.waiting() > 0 && samples.size() < MAX_SAMPLES) {
      samples.addLast(new Sample(counts.offered(), nowMs));
    }
    return samples.isEmpty() ? 0 : nowMs - samples.getFirst().atMs;
  }
}
