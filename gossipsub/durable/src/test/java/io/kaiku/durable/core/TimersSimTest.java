package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.DueTimers;
import io.kaiku.durable.core.consume.DueTimers.Ending;
import io.kaiku.durable.core.rpc.DueTime;
import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.DurableMessage.TableExtent;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Timers under random faults and wrong clocks, with a follower that lags. */
class TimersSimTest {
  /** Faults of an owner, each of which the checker must find. */
  enum Bug {
    NONE,
    /** It trusts its follower, and does not ask the keepers. */
    NO_CONFIRMATION,
    /** It uses its own clock. */
    OWN_CLOCK,
    /** It deletes a timer that has been scheduled again meanwhile. */
    UNCONDITIONAL_DELETION
  }

  @Test
  void noTimerIsLostOrEarly() {
    SeedRunner.each(2, seed -> assertThat(new Run(seed, Bug.NONE).violations()).isEmpty());
  }

  @Test
  @Tag("long")
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void noTimerIsLostOrEarlyInManyHistories() {
    SeedRunner.each(
        Integer.getInteger("kaiku.sim.seeds", 2_000),
        seed -> assertThat(new Run(seed, Bug.NONE).violations()).isEmpty());
  }

  @ParameterizedTest
  @CsvSource({"NO_CONFIRMATION, superseded", "OWN_CLOCK, early", "UNCONDITIONAL_DELETION, lost"})
  void theCheckerFindsAPlantedBug(Bug bug, String violation) {
    assertThat(
            LongStream.rangeClosed(1, 20)
                .anyMatch(
                    seed ->
                        new Run(seed, bug)
                            .violations().stream().anyMatch(text -> text.contains(violation))))
        .isTrue();
  }

  /** A write of a timer, with the earliest time at which it may fire. A cancellation has none. */
  private static final class Order {
    final SimTableUser.Write write;
    final long dueMs;
    long storedMs = Long.MAX_VALUE;
    boolean hasFired;

    Order(SimTableUser.Write write, long dueMs) {
      this.write = write;
      this.dueMs = dueMs;
    }
  }

  private static final class Run {
    /**
     * By so much, the time of a group can differ from that of its members, because pulses travel.
     */
    private static final long CLOCK_SLACK_MS = 120;

    private final DurableWorld world;
    private final RandomGenerator random;
    private final Bug bug;
    private final SimTableUser.History history = new SimTableUser.History();
    private final SimTableUser service;
    private final List<Runner> replicas = new ArrayList<>();
    private final List<Order> orders = new ArrayList<>();
    private final List<String> violations = new ArrayList<>();

    Run(long seed, Bug bug) {
      this.bug = bug;
      world = new DurableWorld(seed);
      random = world.random;
      world.encodesMessages = seed % 8 == 1;
      world.startOrdered(seed % 2 == 0 ? 1 : 3, DurableWorld.SPEC.asTable(TableRules.PLAIN));
      service = new SimTableUser(world, "us", history);
      service.valueBytes = 3_000;
      List.of("eu", "ap").forEach(site -> replicas.add(new Runner(site)));
    }

    List<String> violations() {
      var faults = new RandomFaults(world);
      faults.spared = SimOperator.class::isInstance;
      faults.movesKeeperClock = world.keepers.size() > 1;
      world.processes.stream()
          .filter(process -> !(process instanceof SimKeeper))
          .forEach(
              process ->
                  process.clockErrorMs =
                      random.nextLong(-DurableWorld.DAY_MS, DurableWorld.DAY_MS));
      divide();
      for (int i = 0; i < 8; i++) {
        faults.disturb();
        operateFor(random.nextInt(4_000));
        if (random.nextBoolean()) {
          faults.heal();
          divide();
          operateFor(random.nextInt(4_000));
        }
      }
      faults.heal();
      divide();
      for (long ms = 0;
          ms < 90_000 && !(lost().isEmpty() && service.writer.open.isEmpty());
          ms += 100) {
        world.run(100);
      }
      lost().forEach(order -> violations.add("the timer " + order.write.value + " is lost"));
      return violations;
    }

    /** Gives the buckets new owners, which start afresh. */
    private void divide() {
      long buckets = random.nextLong();
      replicas.getFirst().own(buckets);
      replicas.getLast().own(~buckets);
    }

    private void operateFor(long durationMs) {
      for (long endMs = world.net.nowMs() + durationMs;
          world.net.nowMs() < endMs;
          world.run(random.nextInt(200))) {
        if (service.writer.isAlive() && service.writer.open.size() < 4) {
          order("t" + random.nextInt(8));
        }
      }
    }

    private void order(String id) {
      long delayMs = random.nextInt(3_000);
      long dueMs = world.net.nowMs() + delayMs;
      String header =
          random.nextBoolean()
              ? DueTime.after(delayMs, 0)
              : new DueTime(DurableWorld.EPOCH_MS + dueMs, 0).toString();
      var order =
          random.nextInt(4) == 0
              ? new Order(service.delete(id), Long.MAX_VALUE)
              : new Order(service.write(id, false, false, Map.of(DueTime.HEADER, header)), dueMs);
      order.write.onStored = () -> order.storedMs = world.net.nowMs();
      orders.add(order);
    }

    private Stream<Order> after(Order order) {
      return orders.subList(orders.indexOf(order) + 1, orders.size()).stream()
          .filter(later -> later.write.key.equals(order.write.key));
    }

    /** Returns the acknowledged timers that have neither fired nor may have been replaced. */
    private List<Order> lost() {
      return orders.stream()
          .filter(
              order ->
                  order.write.version != null && order.dueMs != Long.MAX_VALUE && !order.hasFired)
          .filter(
              order ->
                  orders.stream()
                      .noneMatch(
                          other ->
                              other.write.key.equals(order.write.key)
                                  && mayReplace(other.write, order.write)))
          .toList();
    }

    private static boolean mayReplace(SimTableUser.Write other, SimTableUser.Write write) {
      return other.version == null ? !other.isDecided : other.version.compareTo(write.version) > 0;
    }

    private void onFired(TableRow row) {
      Order order =
          orders.stream()
              .filter(one -> one.write.value.equals(SimTableUser.valueOf(row)))
              .findAny()
              .orElseThrow();
      order.hasFired = true;
      if (world.net.nowMs() < order.dueMs - CLOCK_SLACK_MS) {
        violations.add(
            order.write.value + " fires " + (order.dueMs - world.net.nowMs()) + " ms early");
      }
      if (after(order)
          .anyMatch(
              later ->
                  later.storedMs < order.dueMs - CLOCK_SLACK_MS
                      && later.write.version.compareTo(row.version()) > 0)) {
        violations.add(order.write.value + " fires, although it was superseded in time");
      }
    }

    /** Does what the runner of timers does with its threads. */
    private final class Runner {
      private final SimTableUser user;
      private DueTimers due = new DueTimers();

      Runner(String site) {
        user = new SimTableUser(world, site, history);
        user.view.onRow = row -> due.onRow(row);
        tick();
      }

      void own(long buckets) {
        due = new DueTimers();
        due.setBuckets(buckets);
        user.view.kill();
        user.view.rows.clear();
        user.view.start();
      }

      private void tick() {
        world.net.after(50, this::tick);
        DueTimers current = due;
        long sentMs = world.net.nowMs();
        if (current.takeClockRequest(sentMs)) {
          read(
              "",
              found ->
                  Optional.ofNullable(found)
                      .ifPresent(
                          response ->
                              current.onClock(response.table(), sentMs, world.net.nowMs())));
        }
        for (String id = current.poll(sentMs); id != null; id = current.poll(sentMs)) {
          String polled = id;
          if (bug == Bug.NO_CONFIRMATION && user.view.rows.containsKey(id)) {
            onFired(user.view.rows.get(id));
          }
          read(id, found -> confirm(current, polled, found, sentMs));
        }
      }

      /** A part of the process that has died or hangs fails the operation, as a timeout does. */
      private void read(String key, Consumer<@Nullable FoundRow> next) {
        var isOpen = new AtomicBoolean(true);
        Consumer<@Nullable FoundRow> once =
            found -> {
              if (isOpen.getAndSet(false)) {
                next.accept(found == null || bug != Bug.OWN_CLOCK ? found : withOwnClock(found));
              }
            };
        if (user.reader.isAlive()) {
          user.get(key);
          user.reader.observers.put(history.time, once);
        }
        world.net.after(12_000, () -> once.accept(null));
      }

      private FoundRow withOwnClock(FoundRow found) {
        return new FoundRow(
            0,
            0,
            new TableExtent(0, 0, null, 0, 0, user.reader.clockMs(world.net.nowMs()), ""),
            found.row());
      }

      private void confirm(DueTimers current, String id, @Nullable FoundRow found, long sentMs) {
        if (found == null || current.confirm(id, found, sentMs, world.net.nowMs()) == null) {
          current.onEnded(
              id, found == null ? Ending.KEEPERS_FAILED : Ending.SETTLED, world.net.nowMs());
        } else if (random.nextInt(8) == 0) {
          current.onEnded(id, Ending.HANDLER_FAILED, world.net.nowMs());
        } else {
          onFired(found.row());
          world.net.after(random.nextInt(500), () -> settle(current, id, found.row()));
        }
      }

      private void settle(DueTimers current, String id, TableRow row) {
        var isOpen = new AtomicBoolean(true);
        Consumer<Ending> end =
            ending -> {
              if (isOpen.getAndSet(false)) {
                current.onEnded(id, ending, world.net.nowMs());
              }
            };
        Map<String, String> condition =
            bug == Bug.UNCONDITIONAL_DELETION
                ? Map.of()
                : Map.of(TableRules.CONDITION_HEADER, row.version().toString());
        user.write(id, true, false, condition).onStored = () -> end.accept(Ending.SETTLED);
        world.net.after(12_000, () -> end.accept(Ending.KEEPERS_FAILED));
      }
    }
  }
}
