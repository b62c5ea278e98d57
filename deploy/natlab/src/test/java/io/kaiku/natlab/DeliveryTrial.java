package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.faults.WorkerHandle;
import io.kaiku.natlab.HostLayout.Host;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * One fault on a running cluster. The publisher runs from before the fault until all subscribers
 * have caught up, and then pauses so that the histories can be judged.
 */
final class DeliveryTrial {
  /** The share of its rate that the publisher must reach during the fault. */
  private static final double MIN_RATE_SHARE = 0.9;

  private static final Duration WARM_UP_TIMEOUT = Duration.ofMinutes(1);
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(90);
  private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(20);

  /** How long the publisher must keep its rate, with no subscriber behind, before the fault. */
  private static final Duration STEADY = Duration.ofSeconds(2);

  /** How long all subscribers must stay at the same last event, so that a repeat would show. */
  private static final Duration QUIET = Duration.ofSeconds(2);

  final DeliveryCluster cluster;

  private final int rate;
  private final WorkerHandle publisher;
  private final Set<WorkerHandle> expectedToMiss = new HashSet<>();
  private final Map<WorkerHandle, Double> catchUpSeconds = new HashMap<>();
  private final List<String> problems = new ArrayList<>();
  private double achievedRate;

  /** The publisher's position at a time. */
  private record Sample(long position, long nanos) {
    double rateSince(Sample earlier) {
      return (position - earlier.position) * 1e9 / Math.max(1, nanos - earlier.nanos);
    }
  }

  /** Prepares a trial on a cluster whose services are all connected. */
  DeliveryTrial(DeliveryCluster cluster, int rate) {
    this.cluster = cluster;
    this.rate = rate;
    this.publisher = cluster.publisher();
  }

  /**
   * Runs the trial. Throws if events do not flow before the fault, or if the fault has no effect.
   */
  void run(DeliveryFault fault) {
    publisher.send("rate NUMBERED " + rate);
    warmUp();
    Sample before = sample();
    fault.inject(this);
    achievedRate = sample().rateSince(before);
    if (achievedRate < MIN_RATE_SHARE * rate) {
      problems.add("the publisher reached only " + Math.round(achievedRate) + " events a second");
    }
    awaitCatchUp();
    drain();
    if (publisher.get("failed") > 0) {
      problems.add(
          publisher.get("failed")
              + " publishes failed, the last with "
              + publisher.text("lastFailure"));
    }
  }

  /** Lets the events flow for a time. */
  void hold(int seconds) {
    cluster.hold(Duration.ofSeconds(seconds));
  }

  /** Returns the number of the publisher's latest event. */
  long published() {
    return publisher.get("sent");
  }

  /** Returns the highest event that the subscriber on a host has handled. */
  long position(Host host) {
    return positionOf(cluster.on(host));
  }

  /** Declares that the fault must make a subscriber miss events. */
  void expectMissed(WorkerHandle subscriber) {
    expectedToMiss.add(subscriber);
  }

  boolean isExpectedToMiss(WorkerHandle subscriber) {
    return expectedToMiss.contains(subscriber);
  }

  /** Returns the time from the end of the fault until a subscriber had caught up, if it did. */
  OptionalDouble catchUpSeconds(WorkerHandle subscriber) {
    Double seconds = catchUpSeconds.get(subscriber);
    return seconds == null ? OptionalDouble.empty() : OptionalDouble.of(seconds);
  }

  /** Returns the events per second that were published during the fault. */
  double achievedRate() {
    return achievedRate;
  }

  /** Returns the violations that the histories do not show. */
  List<String> problems() {
    return List.copyOf(problems);
  }

  private void warmUp() {
    long startNanos = System.nanoTime();
    while (System.nanoTime() - startNanos < WARM_UP_TIMEOUT.toNanos()) {
      Sample before = sample();
      boolean wasBehind =
          cluster.follow(STEADY, () -> !cluster.subscribers().stream().allMatch(this::isCurrent));
      if (!wasBehind && sample().rateSince(before) >= MIN_RATE_SHARE * rate) {
        return;
      }
    }
    throw new IllegalStateException(
        "events did not flow at " + rate + " a second before the fault; is the machine busy?");
  }

  private void awaitCatchUp() {
    long startNanos = System.nanoTime();
    long publishedAtEnd = published();
    BooleanSupplier allCaughtUp =
        () -> {
          for (WorkerHandle subscriber : cluster.subscribers()) {
            if (publisher.hasEnded()
                ? positionOf(subscriber) == lastEvent()
                : positionOf(subscriber) >= publishedAtEnd && isCurrent(subscriber)) {
              catchUpSeconds.putIfAbsent(subscriber, (System.nanoTime() - startNanos) / 1e9);
            }
          }
          return catchUpSeconds.keySet().containsAll(cluster.subscribers());
        };
    if (!cluster.follow(CATCH_UP_TIMEOUT, allCaughtUp)) {
      problems.add("a subscriber did not catch up within " + CATCH_UP_TIMEOUT.toSeconds() + " s");
    }
  }

  /**
   * Pauses the publisher and waits for its last events. The checker reports any that are absent.
   */
  private void drain() {
    if (!publisher.hasEnded()) {
      publisher.send("pause");
      Lab.require(cluster.follow(DRAIN_TIMEOUT, publisher::isIdle), "the publisher is blocked");
    }
    BooleanSupplier drained =
        () -> cluster.subscribers().stream().allMatch(one -> positionOf(one) == lastEvent());
    if (cluster.follow(DRAIN_TIMEOUT, drained)
        && cluster.follow(QUIET, () -> !drained.getAsBoolean())) {
      // A subscriber has received a further event of a killed publisher.
      var unused = cluster.follow(DRAIN_TIMEOUT, drained);
    }
  }

  /** Returns the event at which all subscribers must end. */
  private long lastEvent() {
    return publisher.hasEnded()
        ? cluster.subscribers().stream().mapToLong(this::positionOf).max().orElse(0)
        : published();
  }

  /** Returns whether a subscriber is less than a second behind the publisher. */
  private boolean isCurrent(WorkerHandle subscriber) {
    return published() - positionOf(subscriber) < rate;
  }

  /** Returns the highest event of the publisher that a process has handled. */
  private long positionOf(WorkerHandle service) {
    return Service.positionOf(service, publisher.name);
  }

  private Sample sample() {
    JsonNode state = publisher.state();
    return new Sample(state.path("sent").asLong(), state.path("nanos").asLong());
  }
}
