package io.kaiku.kernel.queue;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class KeyedQueueTest {
  private final List<Item> finished = new ArrayList<>();

  private static final class Item extends Job<Item> {
    final int number;

    Item(int key, int number) {
      super("k" + key, key % 2, 0);
      this.number = number;
    }
  }

  private KeyedQueue<Item> queueOf(QueuePolicy policy, int jobs, int keys) {
    var queue = new KeyedQueue<Item>(policy, (job, nowMs) -> finished.add(job));
    IntStream.range(0, jobs).forEach(i -> queue.add(new Item(i % keys, i)));
    return queue;
  }

  /** Runs tasks while there are any, and returns their number. */
  private static int drain(KeyedQueue<Item> queue, long nowMs, Predicate<Item> fails) {
    int calls = 0;
    for (Task<Item> task = queue.poll(nowMs);
        task != null;
        task = ++calls < 1_000 ? queue.poll(nowMs) : null) {
      queue.settle(
          task,
          task.jobs().stream().anyMatch(fails) ? new Outcome.Failed("bad") : Outcome.SUCCEEDED,
          nowMs);
      queue.onReturned(task);
    }
    return calls;
  }

  @Test
  void aFailedBatchIsHalvedUntilTheCulpritFailsAlone() {
    int calls =
        drain(queueOf(new QueuePolicy(1, 64, 0, 1, 0, 0), 64, 5), 0, job -> job.number == 37);

    assertThat(calls).isEqualTo(13);
    assertThat(finished).extracting(job -> job.number).hasSize(64).isSorted();
    assertThat(finished)
        .filteredOn(job -> job.attempts() > 0)
        .extracting(job -> job.number)
        .containsExactly(37);
  }

  @Test
  void retriesWithoutADelayStarveNoOtherKey() {
    drain(
        queueOf(new QueuePolicy(1, QueuePolicy.UNLIMITED, 0), 100, 100), 0, job -> job.number == 0);

    assertThat(finished).hasSize(99);
  }

  @Test
  void aBucketWithTooManyFailingKeysWaitsAlone() {
    KeyedQueue<Item> queue = queueOf(new QueuePolicy(1, 5, 100), 100, 100);

    assertThat(drain(queue, 0, job -> job.bucket() == 0))
        .isEqualTo(50 + KeyedQueue.MAX_FAILING_KEYS);
    assertThat(queue.nextTimerMs(0)).isEqualTo(100);
    assertThat(drain(queue, 100, job -> false)).isEqualTo(50);
  }

  @Test
  void withUnlimitedAttemptsAnyNumberOfKeysMayFail() {
    KeyedQueue<Item> queue = queueOf(new QueuePolicy(1, QueuePolicy.UNLIMITED, 100), 900, 900);

    drain(queue, 0, job -> job.number < 800);

    assertThat(finished).hasSize(100);
  }

  @Test
  void retriesThatAlwaysTimeOutLeaveHalfOfTheTimeToOtherKeys() {
    KeyedQueue<Item> queue = queueOf(new QueuePolicy(1, QueuePolicy.UNLIMITED, 1), 1_000, 1_000);
    for (long nowMs = 0; nowMs < 2_300; ) {
      Task<Item> task = queue.poll(nowMs);
      boolean hangs = task.jobs().getFirst().number < 3;
      nowMs += hangs ? 100 : 1;
      queue.settle(task, hangs ? new Outcome.Failed("late") : Outcome.SUCCEEDED, nowMs);
      queue.onReturned(task);
    }

    assertThat(finished).hasSizeGreaterThan(800);
  }

  @Test
  void aTaskWhoseLeaseHasLapsedStaysRevokedAndCountsAsNoAttempt() {
    KeyedQueue<Item> queue = queueOf(new QueuePolicy(1, 1, 1, 1, 0, 1_000), 1, 1);
    queue.lease(100, 0);
    Task<Item> task = queue.poll(0);
    queue.onReturned(task);

    assertThat(queue.nextTimerMs(0)).isEqualTo(100);
    assertThat(queue.extend(task, 2_000, 99)).isTrue();
    queue.lease(500, 100);
    assertThat(queue.extend(task, 2_000, 100)).isFalse();
    assertThat(queue.expire(100)).containsExactly(task);
    assertThat(queue.poll(100).jobs()).extracting(Item::attempts).containsExactly(0);
  }

  @Test
  void aDeadlineCanBeExtendedUntilItHasPassed() {
    KeyedQueue<Item> queue = queueOf(new QueuePolicy(1, 1, 1, 5, 0, 100), 2, 2);
    Task<Item> task = queue.poll(0);
    queue.onReturned(task);

    assertThat(queue.poll(0)).isNull();
    assertThat(queue.extend(task, 300, 0)).isTrue();
    assertThat(queue.expire(299)).isEmpty();
    assertThat(queue.expire(300)).containsExactly(task);
    assertThat(queue.settle(task, Outcome.SUCCEEDED, 300)).isFalse();
    assertThat(queue.poll(300).jobs()).extracting(Item::attempts).containsExactly(1);
  }

  @Test
  void anyHistoryKeepsTheOrderOfEachKeyAndEndsEmpty() {
    for (int seed = 0; seed < 200; seed++) {
      finished.clear();
      var random = new SplittableRandom(seed);
      var policy =
          new QueuePolicy(
              random.nextInt(1, 9),
              random.nextInt(1, 5),
              random.nextInt(2) * 6,
              random.nextInt(1, 5),
              random.nextInt(2_000),
              random.nextInt(2) * 50L);
      KeyedQueue<Item> queue = queueOf(policy, 0, 1);
      int kept = shuffle(queue, random);

      queue.pause(0);
      drain(queue, 1_000_000, job -> false);

      assertThat(finished).as("seed %d", seed).hasSize(kept).doesNotHaveDuplicates();
      assertThat(List.of(queue.bytes(), queue.busy(), queue.failing())).containsOnly(0L);
      finished.stream()
          .collect(Collectors.groupingBy(Item::key))
          .values()
          .forEach(jobs -> assertThat(jobs).extracting(job -> job.number).isSorted());
    }
  }

  /**
   * Applies random operations, ends all tasks, and returns how many jobs were added and not
   * removed.
   */
  private static int shuffle(KeyedQueue<Item> queue, SplittableRandom random) {
    List<Outcome> outcomes =
        List.of(
            Outcome.SUCCEEDED,
            Outcome.RELEASED,
            new Outcome.Failed("bad"),
            new Outcome.Failed("bad"),
            new Outcome.Rejected("bad"));
    List<Task<Item>> calls = new ArrayList<>();
    List<Item> jobs = new ArrayList<>();
    int keys = random.nextInt(1, 100);
    int removed = 0;
    for (int nowMs = 0; nowMs < 600; nowMs++) {
      int choice = random.nextInt(20);
      if (choice < 8 || jobs.isEmpty()) {
        jobs.add(new Item(random.nextInt(keys), nowMs));
        queue.add(jobs.getLast());
      } else if (choice == 8) {
        queue.pause(random.nextInt(4));
      } else if (choice == 9) {
        removed += queue.remove(jobs.get(random.nextInt(jobs.size()))) ? 1 : 0;
      } else if (!calls.isEmpty()) {
        Task<Item> task = calls.remove(random.nextInt(calls.size()));
        queue.onReturned(task);
        if (choice > 10 || !queue.policy().acknowledgesExplicitly()) {
          queue.settle(task, outcomes.get(random.nextInt(outcomes.size())), nowMs);
        }
      }
      queue.expire(nowMs);
      if (Optional.ofNullable(queue.poll(nowMs)).map(calls::add).isPresent()) {
        assertThat(calls).hasSizeLessThanOrEqualTo(queue.policy().concurrency());
        assertThat(calls.stream().flatMap(task -> task.jobs().stream().map(Item::key).distinct()))
            .doesNotHaveDuplicates();
      }
    }
    calls.forEach(queue::onReturned);
    queue.releaseUnacknowledged(600);
    return jobs.size() - removed;
  }
}
