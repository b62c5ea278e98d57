package io.kaiku.gossipsub.core.ordering;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.ordering.SealScheduler.Slot;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs publishers in simulated time, with a router and a link that only delay their batches. */
class SealSchedulerSimTest {
  private static final long MICROS = 1_000;
  private static final long MILLIS = 1_000_000;

  private final SealScheduler<Topic> scheduler = new SealScheduler<>();
  private final TreeMap<Long, List<Runnable>> agenda = new TreeMap<>();
  private LongSupplier dispatchNanos = () -> 20 * MICROS;
  private LongSupplier roundTripNanos = () -> 80 * MILLIS;

  /** The origin of {@code System.nanoTime} is arbitrary. */
  private long nowNanos = -500 * MILLIS;

  private long signingNanos;
  private long longestWaitNanos;
  private int batches;
  private int sealedEvents;

  private final class Topic {
    final Slot<Topic> slot = new Slot<>(this);
    Runnable onResult = () -> {};
    int open;
    long openedNanos;

    void publish() {
      if (open++ == 0) {
        openedNanos = nowNanos;
        if (scheduler.onOpened(slot, nowNanos)) {
          seal();
        }
      }
    }

    void seal() {
      assertThat(open).isPositive();
      longestWaitNanos = Math.max(longestWaitNanos, nowNanos - openedNanos);
      batches++;
      sealedEvents += open;
      nowNanos += signingNanos;
      scheduler.onSealed(slot, open, nowNanos);
      open = 0;
      after(dispatchNanos.getAsLong(), this::onDispatched);
    }

    private void onDispatched() {
      scheduler.onDispatched(slot);
      after(
          roundTripNanos.getAsLong(),
          () -> {
            long waitBefore = scheduler.waitNanos(nowNanos);
            if (!scheduler.onFinished(slot, nowNanos)) {
              assertThat(scheduler.waitNanos(nowNanos)).isEqualTo(waitBefore);
            }
            onResult.run();
          });
    }
  }

  private void after(long delayNanos, Runnable task) {
    agenda.computeIfAbsent(nowNanos + delayNanos, same -> new ArrayList<>()).add(task);
  }

  private void runToTheEnd() {
    while (!agenda.isEmpty() || scheduler.waitNanos(nowNanos) != SealScheduler.NEVER) {
      long waitNanos = scheduler.waitNanos(nowNanos);
      if (waitNanos == 0) {
        scheduler.poll(nowNanos).seal();
      } else if (agenda.isEmpty() || waitNanos < agenda.firstKey() - nowNanos) {
        nowNanos += waitNanos;
      } else {
        nowNanos = Math.max(nowNanos, agenda.firstKey());
        agenda.pollFirstEntry().getValue().forEach(Runnable::run);
      }
    }
  }

  private List<Topic> topics(int count) {
    return Stream.generate(Topic::new).limit(count).toList();
  }

  /** Publishes on topics at random, for a second. */
  private void publish(List<Topic> topics, int events) {
    var random = new SplittableRandom(1);
    for (int i = 0; i < events; i++) {
      after(i * 1_000L * MILLIS / events, topics.get(random.nextInt(topics.size()))::publish);
    }
    runToTheEnd();
    assertThat(sealedEvents).isEqualTo(events);
  }

  @Test
  void anEverydayRateIsNotDelayedInADataCentre() {
    roundTripNanos = () -> 200 * MICROS;
    publish(topics(50), 3_000);

    assertThat(longestWaitNanos).isZero();
  }

  @Test
  void anEverydayRateWaitsAtMostAMillisecondOnALongLink() {
    publish(topics(50), 3_000);

    assertThat(longestWaitNanos).isBetween(1L, MILLIS);
  }

  @Test
  void aThousandEventsASecondAreNotDelayedOnALongLink() {
    publish(topics(1), 1_000);

    assertThat(longestWaitNanos).isZero();
  }

  @Test
  void aFloodWaitsUpToThreeMillisecondsOnALongLink() {
    publish(topics(1), 200_000);

    assertThat(batches).isLessThan(340);
    assertThat(longestWaitNanos).isLessThanOrEqualTo(3 * MILLIS);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 50})
  void deferredResultsDelayNoEventInADataCentre(int count) {
    roundTripNanos = () -> 200 * MICROS;
    List<Topic> topics = topics(count);
    publish(topics, 1_000);
    sealedEvents = 0;

    roundTripNanos = () -> 10 * MILLIS;
    scheduler.setResultsDeferred(true);
    publish(topics, 3_000);

    assertThat(longestWaitNanos).isZero();
  }

  @Test
  void deferredResultsCauseNoFurtherBatchesOnALongLink() {
    scheduler.setResultsDeferred(true);
    publish(topics(1), 4_000);

    assertThat(batches).isEqualTo(1_002);
  }

  @Test
  void aBusyTopicSealsOnceAMillisecond() {
    publish(topics(1), 20_000);

    assertThat(batches).isEqualTo(1_002);
  }

  @ParameterizedTest
  @ValueSource(ints = {20, 200, 2_000})
  void busyTopicsShareOneRateAndTakeTurns(int count) {
    publish(topics(count), 50_000);

    assertThat(batches).isLessThan(5_100 + count);
    assertThat(longestWaitNanos).isLessThan(count * 200L * MICROS + 2 * MILLIS);
  }

  @Test
  void aCallerThatSignsSlowlyBeginsToBatch() {
    signingNanos = 300 * MICROS;

    topics(200).forEach(Topic::publish);

    assertThat(batches).isLessThan(64);
    runToTheEnd();
    assertThat(sealedEvents).isEqualTo(200);
  }

  @Test
  void aBatchGrowsWhileItsPredecessorWaitsForTheLink() {
    dispatchNanos = () -> 100 * MILLIS;
    publish(topics(1), 1_000);

    assertThat(batches).isEqualTo(11);
  }

  @Test
  void callersThatAwaitTheirResultsAreNotHeldToTheRate() {
    roundTripNanos = () -> 100 * MICROS;
    long endNanos = nowNanos + 100 * MILLIS;
    for (Topic topic : topics(32)) {
      topic.onResult =
          () -> {
            if (nowNanos < endNanos) {
              topic.publish();
            }
          };
      topic.publish();
    }
    runToTheEnd();

    assertThat(batches).as("the rate allows 500").isGreaterThan(10_000);
  }

  @Test
  void everyEventIsSealedWhateverTheDelaysAndTheFullBatches() {
    SeedRunner.each(
        50,
        seed -> {
          var random = new SplittableRandom(seed);
          dispatchNanos = () -> 1L << random.nextInt(26);
          roundTripNanos = dispatchNanos;
          sealedEvents = 0;
          List<Topic> topics = topics(random.nextInt(1, 100));
          for (int i = 0; i < 1_000; i++) {
            Topic topic = topics.get(random.nextInt(topics.size()));
            after(
                random.nextLong(seed * 5 * MILLIS),
                () -> {
                  if (topic.open > 0 && random.nextInt(10) == 0) {
                    topic.seal();
                  }
                  scheduler.setResultsDeferred(random.nextInt(4) == 0);
                  topic.publish();
                });
          }
          runToTheEnd();

          assertThat(sealedEvents).isEqualTo(1_000);
          assertThat(topics).allMatch(topic -> topic.slot.isIdle());
        });
  }
}
