package io.kaiku.kernel.queue;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Applications that buffer their messages, with the default options of a subscription. */
class BacklogSimTest {
  private static final long STEP_MS = 250;
  private static final long TIMEOUT_MS = 30_000;
  private static final QueuePolicy DEFAULTS = new QueuePolicy(1, 1, 256, 5, 1_000, TIMEOUT_MS);

  private final List<Item> finished = new ArrayList<>();
  private final Deque<Task<Item>> buffer = new ArrayDeque<>();
  private KeyedQueue<Item> queue;
  private int calls;
  private long nowMs;

  private static final class Item extends Job<Item> {
    final int number;

    Item(int number) {
      super("k" + number, number % KeyedQueue.BUCKETS, 0);
      this.number = number;
    }
  }

  private void store(int events) {
    finished.clear();
    calls = 0;
    queue = new KeyedQueue<>(DEFAULTS, (job, timeMs) -> finished.add(job));
    IntStream.range(0, events).forEach(number -> queue.add(new Item(number)));
  }

  /** Runs the application in each step, until the queue is empty or the time is over. */
  private void run(long durationMs, LongConsumer application) {
    for (long endMs = nowMs + durationMs; nowMs < endMs && queue.size() > 0; nowMs += STEP_MS) {
      queue.expire(nowMs);
      for (Task<Item> task = queue.poll(nowMs); task != null; task = queue.poll(nowMs)) {
        queue.onReturned(task);
        buffer.add(task);
        calls++;
      }
      application.accept(nowMs);
    }
  }

  private void acknowledge(Task<Item> task) {
    if (task != null) {
      queue.settle(task, Outcome.SUCCEEDED, nowMs);
    }
  }

  private LongConsumer serial(long workMs) {
    return timeMs -> acknowledge(timeMs % workMs == 0 ? buffer.poll() : null);
  }

  private static int numberOf(Task<Item> task) {
    return task.jobs().getFirst().number;
  }

  @Test
  void aSerialConsumerBehindABufferGetsEachEventOnce() {
    store(600);

    run(151_000, serial(250));

    assertThat(finished).hasSize(600).allMatch(item -> item.attempts() == 0);
    assertThat(calls).isEqualTo(600);
  }

  @Test
  void aSlowConsumerGetsOnlyWhatItHandlesInTwoTimeouts() {
    store(1_000);

    run(300 * 5_000, serial(5_000));

    assertThat(buffer).hasSizeBetween(5, 12);
    assertThat(calls).isEqualTo(finished.size() + buffer.size());
  }

  @Test
  void aVerySlowConsumerIsNotTakenForOneThatPauses() {
    store(1_000);

    run(300 * 20_000, serial(20_000));

    assertThat(buffer).hasSizeLessThan(5);
  }

  @Test
  void aLateSuccessEndsItsJobOnlyWithTheRetryThatHasStarted() {
    store(2);
    run(35_000, timeMs -> {});
    queue.add(new Item(2));
    run(STEP_MS, timeMs -> {});

    acknowledge(buffer.remove());
    acknowledge(buffer.removeLast()); // Another lane goes on meanwhile.
    acknowledge(buffer.remove());
    assertThat(finished).map(item -> item.number).containsExactly(2);
    run(2 * TIMEOUT_MS, timeMs -> {});

    assertThat(finished).map(item -> item.number).containsExactly(2, 1);
  }

  @Test
  void aSlowConsumerOfBatchesCanAlwaysFillTheNext() {
    store(2_000);
    long[] doneMs = {20_000};

    run(
        21 * 20_250,
        timeMs -> {
          if (buffer.size() < 100) {
            doneMs[0] = timeMs + 20_000;
          } else if (timeMs >= doneMs[0]) {
            IntStream.range(0, 100).forEach(i -> acknowledge(buffer.remove()));
            doneMs[0] = timeMs + 20_000;
          }
        });

    assertThat(finished).hasSize(2_000);
    assertThat(calls).isEqualTo(2_000);
  }

  @Test
  void aBatchThatIsAcknowledgedOneByOneCanFillToo() {
    store(1_000);
    Deque<Task<Item>> batch = new ArrayDeque<>();

    run(
        1_200_000,
        timeMs -> {
          if (batch.isEmpty() && buffer.size() >= 100) {
            IntStream.range(0, 100).forEach(i -> batch.add(buffer.remove()));
          }
          acknowledge(timeMs % 1_000 == 0 ? batch.poll() : null);
        });

    assertThat(finished).hasSize(1_000);
    assertThat(calls).isEqualTo(1_000);
  }

  @ParameterizedTest
  @CsvSource({"30500, false", "35000, false", "100000, false", "35000, true", "400000, true"})
  void anEventThatIsAlwaysTooSlowDoesNotTakeThoseBehindItAlong(long slowMs, boolean isStream) {
    store(10);
    if (isStream) {
      queue.excuseOutages();
    }
    long[] sinceMs = {0};

    run(
        100 * slowMs,
        timeMs -> {
          if (buffer.isEmpty()
              || numberOf(buffer.element()) != 0
              || timeMs - sinceMs[0] >= slowMs) {
            acknowledge(buffer.poll());
            sinceMs[0] = timeMs;
          }
        });

    assertThat(finished).filteredOn(item -> item.number != 0).hasSize(9).noneMatch(Item::isGivenUp);
  }

  @Test
  void concurrentWorkWithinTheTimeoutKeepsTheWholeWindow() {
    store(10_000);

    run(
        200_000,
        timeMs -> {
          while (timeMs - buffer.element().startMs >= 20_000 && buffer.size() > 1) {
            acknowledge(buffer.remove());
          }
        });

    assertThat(queue.running()).isEqualTo(256);
  }

  @Test
  void aMessageThatHangsTimesOutWhileOthersOvertakeIt() {
    store(1_000);
    run(STEP_MS, timeMs -> {});
    Task<Item> hanging =
        buffer.stream().filter(task -> numberOf(task) == 4).findAny().orElseThrow();
    buffer.remove(hanging);

    // The last event before it is acknowledged after a second.
    run(1_000 + TIMEOUT_MS - STEP_MS, serial(250));
    assertThat(hanging.jobs().getFirst().attempts()).isZero();
    run(STEP_MS, serial(250));
    assertThat(hanging.jobs().getFirst().attempts()).isEqualTo(1);
  }

  @Test
  void lateAcknowledgementsKeepTheCopiesBehindThemFromTimingOut() {
    store(256);
    run(32_000, timeMs -> {});

    run(600_000, serial(1_000));

    assertThat(finished).hasSize(256).allMatch(item -> item.attempts() == 1);
    assertThat(calls).isEqualTo(512);
  }

  @Test
  void anExtendedDeadlineIsExactAndShowsProgress() {
    store(3);
    run(STEP_MS, timeMs -> {});
    Task<Item> first = buffer.remove();
    Task<Item> second = buffer.remove();
    Task<Item> third = buffer.remove();

    queue.extend(second, 40_000, 1_000);
    queue.extend(first, 100_000, 20_000);

    assertThat(queue.expire(39_999)).isEmpty();
    assertThat(queue.expire(40_000)).containsExactly(second);
    assertThat(queue.expire(49_999)).isEmpty();
    assertThat(queue.expire(50_000)).containsExactly(third);
  }

  @Test
  void aDatabaseThatHangsUsesNoAttemptsOfAStream() {
    store(300);
    queue.excuseOutages();

    run(3_600_000, timeMs -> buffer.clear());
    assertThat(queue.jobs(0)).isNotEmpty().allMatch(item -> item.attempts() == 0);
    run(600_000, serial(250));

    assertThat(finished).hasSize(300).noneMatch(Item::isGivenUp);
  }

  @Test
  void aMessageThatAStreamKeepsDroppingIsGivenUpWhileOthersSucceed() {
    store(2_000);
    queue.excuseOutages();

    run(
        600_000,
        timeMs -> {
          buffer.removeIf(task -> numberOf(task) == 4);
          acknowledge(buffer.poll());
        });

    assertThat(finished).hasSize(2_000);
    assertThat(finished)
        .filteredOn(Item::isGivenUp)
        .extracting(item -> item.number)
        .containsExactly(4);
  }

  @Test
  void aStreamThatIsAlwaysTooLateDoesNotRepeatForEver() {
    store(1);
    queue.excuseOutages();

    run(
        3_600_000,
        timeMs ->
            acknowledge(
                !buffer.isEmpty() && timeMs - buffer.element().startMs >= 35_000
                    ? buffer.remove()
                    : null));

    assertThat(finished).singleElement().matches(Item::isGivenUp);
  }

  @Test
  void noEventIsRepeatedInAnyLanesThatKeepTheirOrder() {
    for (int seed = 0; seed < 30; seed++) {
      var random = new SplittableRandom(seed);
      List<Deque<Task<Item>>> lanes =
          Stream.<Deque<Task<Item>>>generate(ArrayDeque::new).limit(random.nextInt(1, 9)).toList();
      long[] doneMs = new long[lanes.size()];
      long maxWorkMs = random.nextLong(1, TIMEOUT_MS - 2 * STEP_MS);
      store(400);

      run(
          400 * TIMEOUT_MS,
          timeMs -> {
            for (int i = 0; i < lanes.size(); i++) {
              if (timeMs >= doneMs[i] || lanes.get(i).isEmpty()) {
                acknowledge(lanes.get(i).poll());
                doneMs[i] = timeMs + random.nextLong(maxWorkMs);
              }
            }
            buffer.forEach(task -> lanes.get(random.nextInt(lanes.size())).add(task));
            buffer.clear();
          });

      assertThat(finished).as("seed %d", seed).hasSize(400);
      assertThat(calls).as("seed %d", seed).isEqualTo(400);
    }
  }
}
