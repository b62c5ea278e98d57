package io.kaiku.kafka.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.consume.TrialLock;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.Outcome;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.kernel.queue.Task;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Members take turns at partitions, with failing calls, clean hand-overs and crashes. The indexes 1
 * and 65 share a bucket.
 */
class PartitionDispatcherPropertyTest {
  private static final List<Integer> INDEXES = List.of(0, 1, 65);
  private static final int EVENTS = 60;
  private static final int KEYS = 7;

  @Test
  void cleanHandOversRepeatNothingAndKeepTheAttempts() {
    SeedRunner.each(40, seed -> assertThat(new World(seed, false).run().isExactlyOnce()).isTrue());
  }

  @Test
  void crashesAndLostPartitionsLoseAndReorderNothing() {
    SeedRunner.each(40, seed -> assertThat(new World(seed, true).run().isAtLeastOnce()).isTrue());
  }

  @Test
  void startsNoJobBeforeItsFirstCommitOrAfterItsLease() {
    PartitionDispatcher member = newMember();
    member.assign(partition(0), PartitionState.after(0, 0), 0);
    member.add(event(0, 1), "a", 0);
    member.add(event(0, 2), "b", 0);
    assertThat(member.queue().poll(0)).isNull();

    member.onCommitted(member.commit(), 10, 0);

    assertThat(member.queue().poll(9)).isNotNull();
    assertThat(member.queue().poll(10)).isNull();
  }

  @Test
  void revokesARunningJobWhenItsLeaseEndsOrItsPartitionIsLost() {
    PartitionDispatcher member = newMember();
    member.assign(partition(0), PartitionState.after(0, 0), 0);
    member.assign(partition(1), PartitionState.after(0, 0), 0);
    member.onCommitted(member.commit(), 10, 0);
    member.add(event(0, 1), "a", 0);
    member.add(event(1, 1), "b", 0);
    Task<MemberJob> lost = member.queue().poll(0);
    Task<MemberJob> lapsed = member.queue().poll(0);

    member.release(List.of(0), 5);

    assertThat(member.queue().expire(5)).containsExactly(lost);
    assertThat(member.queue().nextTimerMs(5)).isEqualTo(10);
    assertThat(member.queue().expire(10)).containsExactly(lapsed);
  }

  @Test
  void longBacklogsBehindFailingKeysDelayNoOtherKeyAndKeepTheirOrder() {
    SeedRunner.each(10, PartitionDispatcherPropertyTest::checkBacklogs);
  }

  private static void checkBacklogs(long seed) {
    var random = new SplittableRandom(seed);
    List<String> keys = random.ints(600, 0, 6).mapToObj(key -> "k" + key).toList();
    var entry = new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[100_000]));
    List<String> failing = new ArrayList<>(List.of("k0", "k1", "k2"));
    Map<String, List<Long>> handled = new HashMap<>();
    PartitionDispatcher member = newMember();
    member.assign(partition(0), PartitionState.after(0, 0), 0);
    member.onCommitted(member.commit(), Long.MAX_VALUE, 0);
    long offset = 0;
    for (long nowMs = 0; nowMs < 400_000; nowMs += 100) {
      offset = member.relieve(nowMs).getOrDefault(0, offset);
      for (int i = random.nextInt(30); i > 0 && offset < keys.size() && member.hasRoom(0); i--) {
        String key = keys.get((int) offset++);
        member.add(new StoredEvent(event(0, offset).origin(), 0, entry), key, nowMs);
      }
      KeyedQueue<MemberJob> queue = member.queue();
      for (Task<MemberJob> task = queue.poll(nowMs); task != null; task = queue.poll(nowMs)) {
        MemberJob job = task.jobs().getFirst();
        boolean fails = failing.contains(job.key());
        if (!fails) {
          handled.computeIfAbsent(job.key(), key -> new ArrayList<>()).add(job.first);
        }
        queue.settle(task, fails ? new Outcome.Failed("planted") : Outcome.SUCCEEDED, nowMs);
        queue.onReturned(task);
      }
      assertThat(queue.bytes()).isLessThan(9 << 20);
      if (nowMs % 100_000 == 99_900) {
        PartitionState state = member.commit().states().get(0);
        assertThat(state.handled() + state.finished().count())
            .isEqualTo(keys.stream().filter(key -> !failing.contains(key)).count())
            .isEqualTo(handled.values().stream().mapToLong(List::size).sum());
        failing.remove("k" + nowMs / 100_000);
      }
    }
    assertThat(handled.values())
        .allSatisfy(numbers -> assertThat(numbers).isSorted().doesNotHaveDuplicates());
  }

  private static PartitionDispatcher newMember() {
    return new PartitionDispatcher(
        "orders",
        new QueuePolicy(4, QueuePolicy.UNLIMITED, 1),
        TrialLock.UNSHARED,
        MemoryShare.NONE,
        nowMs -> nowMs);
  }

  private static KafkaPartition partition(int index) {
    return KafkaPartition.of("orders", Bytes.utf8("0123456789abcdef"), index, false);
  }

  private static StoredEvent event(int index, long number) {
    KafkaPartition partition = partition(index);
    return new StoredEvent(
        new StoredEvent.Origin(partition.stream(), number, 0, 0, partition.refOf(number), ""),
        0,
        new Batch.Entry(Bytes.EMPTY, Bytes.EMPTY));
  }

  private static final class World {
    final SplittableRandom random;
    final boolean crashes;
    final DurableHistoryChecker history = new DurableHistoryChecker();
    final Map<Integer, PartitionState> committed = new TreeMap<>();
    final Map<Integer, Long> read = new HashMap<>();
    final Map<DurableHistoryChecker.Event, Integer> failures = new HashMap<>();
    final List<Task<MemberJob>> running = new ArrayList<>();
    PartitionDispatcher member = newMember();
    long nowMs;

    World(long seed, boolean crashes) {
      this.random = new SplittableRandom(seed);
      this.crashes = crashes;
      for (int index : INDEXES) {
        committed.put(index, PartitionState.after(0, 0));
        for (int number = 1; number <= EVENTS; number++) {
          var event = new DurableHistoryChecker.Event("p" + index, number);
          history.published(event);
          history.acknowledged(event);
        }
      }
    }

    DurableHistoryChecker.Verdict run() {
      int steps = 0;
      while (committed.values().stream().anyMatch(state -> state.handled() < EVENTS)) {
        assertThat(++steps).as("the steps").isLessThan(200_000);
        // The jumps pass the delay of an event during whose trials the member has crashed.
        nowMs += crashes && random.nextInt(100) == 0 ? 5_000 : 1;
        int index = INDEXES.get(random.nextInt(INDEXES.size()));
        int choice = random.nextInt(100);
        if (!read.containsKey(index)) {
          member.assign(partition(index), committed.get(index), nowMs);
          read.put(index, committed.get(index).handled());
        } else if (choice == 0) {
          leave(index);
        } else if (choice < 30 && read.get(index) < EVENTS) {
          long number = read.merge(index, 1L, Long::sum);
          member.add(event(index, number), index + "/" + number % KEYS, nowMs);
        } else if (choice < 45) {
          member.step(0, nowMs);
          PartitionDispatcher.Commit commit = member.commit();
          committed.putAll(commit.states());
          member.onCommitted(commit, nowMs + (crashes ? 50 : 200_000), nowMs);
        } else if (choice < 75) {
          start();
        } else if (!running.isEmpty()) {
          settle();
        }
      }
      return history.verdict();
    }

    void leave(int index) {
      if (!crashes) {
        while (!member.drain(List.of(index))) {
          settle();
        }
        committed.putAll(member.release(List.of(index), nowMs));
        read.remove(index);
      } else if (random.nextBoolean()) {
        member.release(List.of(index), nowMs);
        read.remove(index);
      } else {
        member = newMember();
        running.clear();
        read.clear();
      }
    }

    void start() {
      Task<MemberJob> task = member.queue().poll(nowMs);
      if (task != null) {
        running.add(task);
        MemberJob job = task.jobs().getFirst();
        int index = KafkaPartition.indexOf(job.stream);
        assertThat(job.token()).isGreaterThanOrEqualTo(committed.get(index).owner().token());
        if (!crashes) {
          assertThat(job.attempts()).isEqualTo(failures.getOrDefault(eventOf(job), 0));
        }
      }
    }

    void settle() {
      Task<MemberJob> task = running.remove(random.nextInt(running.size()));
      MemberJob job = task.jobs().getFirst();
      boolean fails = random.nextInt(4) == 0;
      if (fails) {
        failures.merge(eventOf(job), 1, Integer::sum);
      } else {
        history.completed(eventOf(job), job.key());
      }
      member.queue().settle(task, fails ? new Outcome.Failed("planted") : Outcome.SUCCEEDED, nowMs);
      member.queue().onReturned(task);
    }

    static DurableHistoryChecker.Event eventOf(MemberJob job) {
      return new DurableHistoryChecker.Event("p" + KafkaPartition.indexOf(job.stream), job.first);
    }
  }
}
