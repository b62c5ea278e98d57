package io.kaiku.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Scheduled;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Timers on real buses, whose clock the test advances. */
class TimersTest {
  @AutoClose private final TestNetwork network = new TestNetwork();
  private final Timers<String> timers = network.timers("shop", "unpaid", Codec.utf8());
  private final List<String> fired = new CopyOnWriteArrayList<>();

  private Owner handle(String bus) {
    return network
        .bus(bus)
        .timers("unpaid", Codec.utf8())
        .onDue(timer -> fired.add(timer.id() + "=" + timer.value()));
  }

  private void awaitOnly(String... ids) {
    Wait.untilAsserted(
        () -> assertThat(Wait.value(timers.next(100))).map(Scheduled::id).containsExactly(ids));
  }

  @Test
  void timersFireOnceAtTheirLatestTimeUnlessTheyAreCancelled() {
    List.of("a", "b").forEach(this::handle);
    Wait.value(timers.schedule("kept", Duration.ofMinutes(15), "1"));
    Wait.value(timers.schedule("cancelled", Duration.ofMinutes(15), "1"));
    Wait.value(timers.schedule("postponed", Duration.ofMinutes(15), "1"));
    Wait.value(timers.schedule("postponed", Instant.now().plus(Duration.ofHours(1)), "2"));
    Wait.value(timers.schedule("past", Instant.MIN, "1"));
    Wait.value(timers.cancel("cancelled"));
    Wait.value(network.bus("shop").table("unpaid", Codec.utf8()).put("no timer", "1"));
    awaitOnly("kept", "postponed");

    network.advanceTimers(Duration.ofMinutes(15));
    Wait.value(timers.schedule("later", Duration.ofMinutes(10), "1"));
    awaitOnly("later", "postponed");
    assertThat(fired).containsExactly("past=1", "kept=1");

    network.advanceTimers(Duration.ofHours(1));
    awaitOnly();
    assertThat(fired).containsExactlyInAnyOrder("past=1", "kept=1", "later=1", "postponed=2");
    assertThat(Wait.value(network.bus("shop").table("unpaid", Codec.utf8()).get("no timer")))
        .isPresent();
  }

  @Test
  void aPeriodicTimerKeepsItsTimeAcrossStartsAndFiresOnceAfterAnOutage() {
    Wait.value(timers.repeat("report", Duration.ofHours(1), "old"));
    Instant first = dueAt("report");
    Wait.value(timers.repeat("report", Duration.ofHours(1), "new"));
    Instant start = Instant.parse("2020-01-01T02:00:00Z");
    Wait.value(timers.repeat("yearly", start, Duration.ofDays(36_500), "1"));
    assertThat(dueAt("report")).isEqualTo(first);
    assertThat(dueAt("yearly")).isEqualTo(start.plus(Duration.ofDays(36_500)));
    network.advanceTimers(Duration.ofHours(5));

    List.of("a", "b").forEach(this::handle);

    Wait.until(
        "it has its next time", () -> dueAt("report").equals(first.plus(Duration.ofHours(5))));
    assertThat(fired).containsExactly("report=new");
    Wait.value(timers.repeat("report", Duration.ofMinutes(1), "new"));
    assertThat(dueAt("report")).isBefore(first.plus(Duration.ofHours(5)));
  }

  /** Reported as dapr/dapr 1969. */
  @Test
  void aPeriodicTimerMayCancelItself() {
    Wait.value(timers.repeat("poll", Duration.ofMillis(100), "1"));

    Owner owner =
        timers.onDue(
            timer -> {
              fired.add(timer.id());
              Wait.value(timers.cancel(timer.id()));
            });

    awaitOnly();
    Wait.value(owner.stop());
    awaitOnly();
    assertThat(fired).containsExactly("poll");
  }

  @Test
  void aHandlerMayStartBeforeItsTableIsDeclared() {
    Timers<String> later = network.bus("a").timers("later", Codec.utf8());
    Owner owner = later.onDue(timer -> fired.add(timer.id()));
    assertThat(Wait.failure(owner.ready())).hasMessageContaining("does not exist");

    Wait.value(network.timers("shop", "later", Codec.utf8()).schedule("1", Duration.ZERO, ""));

    Wait.until("the timer has fired", () -> fired.contains("1"));
  }

  private Instant dueAt(String id) {
    return Wait.value(timers.get(id)).orElseThrow().dueAt();
  }

  @Test
  void aFailingTimerIsRepeatedAndAHandlerMayScheduleItsOwnTimerAgain() {
    timers.onDue(
        timer -> {
          fired.add(timer.id() + timer.attempt());
          if (timer.id().equals("failing") && timer.attempt() == 1) {
            throw new IOException("planted");
          } else if (timer.id().equals("again")) {
            Wait.value(timers.schedule("again", Duration.ofDays(1), "2"));
          }
        });

    Wait.value(timers.schedule("failing", Duration.ZERO, "1"));
    Wait.value(timers.schedule("again", Duration.ZERO, "1"));

    Wait.until("all attempts have run", () -> fired.size() == 3);
    awaitOnly("again");
    assertThat(fired).containsExactlyInAnyOrder("failing1", "failing2", "again1");
  }

  @Test
  void theNextTimersAreFoundBehindManyThatHaveFired() {
    IntStream.range(0, 1_000)
        .mapToObj(i -> timers.schedule("t" + i, Duration.ofMinutes(i), ""))
        .toList()
        .forEach(Wait::value);
    handle("a");

    network.advanceTimers(Duration.ofMinutes(899));
    network.moveOwnership("unpaid", "a");

    Wait.untilAsserted(
        () ->
            assertThat(Wait.value(timers.next(2)))
                .map(Scheduled::id)
                .containsExactly("t900", "t901"));
    assertThat(fired).hasSize(900).doesNotHaveDuplicates();
  }

  @Test
  void mistakesAreRefusedWithTheirCause() {
    EventBus shop = network.bus("shop");
    Wait.value(shop.catalogue().declare(TopicDefinition.of("orders")));
    Wait.value(
        shop.catalogue()
            .declare(TopicDefinition.table("expiring").withKeyExpiry(Duration.ofHours(1))));
    Wait.value(
        shop.catalogue().declare(TopicDefinition.table("everywhere").withEverySiteWriting()));

    assertThatThrownBy(() -> timers.schedule("", Duration.ZERO, "")).hasMessageContaining("empty");
    assertThatThrownBy(() -> timers.schedule("a", ChronoUnit.FOREVER.getDuration(), ""))
        .hasMessageContaining("100 years");
    assertThatThrownBy(() -> timers.schedule("a", Instant.MAX, "")).hasMessageContaining("10000");
    assertThatThrownBy(() -> timers.repeat("a", Duration.ZERO, "")).hasMessageContaining("100 ms");

    for (String name : List.of("orders", "everywhere", "expiring")) {
      Timers<String> unfit = shop.timers(name, Codec.utf8());
      assertThat(Wait.failure(unfit.onDue(timer -> {}).ready()))
          .hasMessageContaining("need a table");
      assertThat(Wait.failure(unfit.schedule("a", Duration.ZERO, "")))
          .hasMessageContaining("table");
    }
  }
}
