package io.kaiku.shaping;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.Accounting;
import io.kaiku.node.traffic.Admission;
import io.kaiku.node.traffic.Grant;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.node.traffic.ServiceRequest;
import io.kaiku.node.traffic.Usage;
import io.kaiku.shaping.AdmissionResult.Admitted;
import io.kaiku.shaping.AdmissionResult.Refused;
import io.kaiku.simkit.SimPeer;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.slf4j.helpers.NOPLogger;

/** The test owns the clock and the timers; the hooks run on their real threads. */
class TrafficControlTest {
  private static final ServiceRequest REQUEST =
      new InboundRequest(
          ServiceClass.DIRECT,
          SimPeer.numbered(1),
          Multiaddr.of("/memory/1"),
          "/test",
          Optional.empty());

  private record Alarm(long dueMs, Runnable task) {}

  private final AtomicLong nowMs = new AtomicLong();
  private final List<Alarm> alarms = new CopyOnWriteArrayList<>();
  private final Map<String, Long> counts = new ConcurrentHashMap<>();
  private final BlockingQueue<Usage> reports = new LinkedBlockingQueue<>();
  private final AnchoredClock clock = new AnchoredClock(0, () -> nowMs.get() * 1_000_000);
  private final Tools tools =
      new Tools(
          clock,
          new SecureRandom(),
          (name, times) -> counts.merge(name, times, Long::sum),
          this::schedule,
          new RateLimitedLog(NOPLogger.NOP_LOGGER, clock),
          Notes.NONE);

  @Test
  void aHookThatFailsOrReturnsNullRefusesWithoutDenying() {
    @SuppressWarnings("NullAway") // the mistake under test
    List<Admission> hooks =
        List.of(
            request -> null,
            request -> {
              throw new IOException("secret");
            },
            request -> {
              throw new StackOverflowError();
            });
    for (Admission hook : hooks) {
      assertThat(Wait.value(control("", hook, null).admit(REQUEST, tools)))
          .isInstanceOfSatisfying(
              Refused.class,
              refused -> {
                assertThat(refused.denied()).isFalse();
                assertThat(refused.reason()).doesNotContain("secret");
              });
    }
  }

  @Test
  void hungCallsAreBoundedAndALateGrantIsReportedAsUnused() throws InterruptedException {
    var proceed = new CompletableFuture<Grant>();
    TrafficControl control =
        control("admission.max-concurrent = 1", request -> proceed.join(), reports::add);
    var hung = control.admit(REQUEST, tools).toCompletableFuture();
    advance(4_999);
    assertThat(hung).isNotDone();
    advance(1);
    assertThat(hung.getNow(null)).isInstanceOf(Refused.class);
    assertThat(control.admit(REQUEST, tools).toCompletableFuture().getNow(null))
        .isInstanceOf(Refused.class);
    proceed.complete(Grant.unlimited().withLabel("late"));
    assertThat(nextReport())
        .extracting(usage -> usage.grant().label(), Usage::bytes, Usage::isFinal)
        .containsExactly("late", 0L, true);
    assertThat(Wait.value(control.admit(REQUEST, tools))).isInstanceOf(Admitted.class);
  }

  @Test
  void reportsAreCumulativeAndEndWithAFinalOne() throws InterruptedException {
    TrafficControl control = control("", null, reports::add);
    Lease lease = lease(control);
    lease.count(100, 1);
    advance(10_000);
    Usage first = nextReport();
    lease.count(50, 1);
    advance(500);
    Wait.value(control.stop());
    lease.count(1, 1);
    lease.close();
    assertThat(first).extracting(Usage::bytes, Usage::isFinal).containsExactly(100L, false);
    assertThat(reports)
        .extracting(Usage::id, Usage::bytes, Usage::copies, Usage::duration, Usage::isFinal)
        .containsExactly(tuple(first.id(), 150L, 2L, Duration.ofMillis(10_500), true));
    assertThat(counts).containsEntry("traffic.direct.bytes", 150L);
    assertThat(alarms).isEmpty();
  }

  @Test
  void aFinalReportIsRepeatedAfterAFailure() throws InterruptedException {
    var calls = new AtomicInteger();
    TrafficControl control =
        control(
            "",
            null,
            usage -> {
              if (calls.incrementAndGet() == 1) {
                throw new IOException("down");
              }
              reports.add(usage);
            });
    Lease failing = lease(control);
    failing.count(7, 0);
    failing.close();
    lease(control).close();
    assertThat(nextReport().bytes()).isZero();
    advance(10_000);
    assertThat(nextReport().bytes()).isEqualTo(7);
  }

  @Test
  void aBlockedAccountingHookHasABoundedBacklog() {
    var entered = new CompletableFuture<Void>();
    var proceed = new CompletableFuture<Void>();
    TrafficControl control =
        control(
            "",
            null,
            usage -> {
              entered.complete(null);
              proceed.join();
              reports.add(usage);
            });
    lease(control).close();
    Wait.value(entered);
    for (int i = 0; i < UsageReporter.MAX_WAITING + 3; i++) {
      lease(control).close();
    }
    proceed.complete(null);
    Wait.value(control.stop());
    assertThat(counts).containsEntry("traffic.report_dropped", 3L);
    assertThat(reports.size()).isEqualTo(1 + UsageReporter.MAX_WAITING);
  }

  @Test
  void aGrantLimitsTheRateAndTheBytes() {
    Lease lease =
        lease(control("", request -> Grant.unlimited().withRate(1_000).withBytes(2_500), null));
    for (int i = 0; i < 3; i++) {
      lease.send(1_000, () -> lease.count(1_000, 0));
    }
    advance(899);
    assertThat(counts).containsEntry("traffic.direct.bytes", 1_000L);
    advance(1);
    assertThat(counts).containsEntry("traffic.direct.bytes", 2_000L);
    assertThat(lease.expired()).isNotDone();
    advance(1_000);
    assertThat(counts).containsEntry("traffic.direct.bytes", 2_000L);
    assertThat(lease.expired()).isDone();
  }

  @Test
  void aGrantLimitsTheTime() {
    Lease minutes =
        lease(control("", request -> Grant.unlimited().withDuration(Duration.ofMinutes(2)), null));
    Lease forever =
        lease(
            control(
                "",
                request -> Grant.unlimited().withDuration(ChronoUnit.FOREVER.getDuration()),
                null));
    advance(60_000);
    advance(59_999);
    assertThat(minutes.expired()).isNotDone();
    advance(1);
    assertThat(minutes.expired()).isDone();
    assertThat(forever.expired()).isNotDone();
  }

  @Test
  void invalidLimitsAreRejected() {
    assertThatThrownBy(() -> Grant.unlimited().withBytes(0)).hasMessageContaining("Grant.denied");
    assertThatThrownBy(() -> control("relayed.weight = 0", null, null))
        .hasMessageContaining("kaiku.traffic.relayed.weight");
  }

  private static TrafficControl control(
      String settings, @Nullable Admission admission, @Nullable Accounting accounting) {
    var config =
        ConfigFactory.parseString(settings)
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.traffic"));
    return new TrafficControl(TrafficSettings.parse(config), admission, accounting);
  }

  private Lease lease(TrafficControl control) {
    return ((Admitted) Wait.value(control.admit(REQUEST, tools))).lease();
  }

  private Usage nextReport() throws InterruptedException {
    return Objects.requireNonNull(reports.poll(1, TimeUnit.MINUTES));
  }

  private Registration schedule(long delayMs, Runnable task) {
    var alarm = new Alarm(nowMs.get() + delayMs, task);
    alarms.add(alarm);
    return () -> alarms.remove(alarm);
  }

  private void advance(long durationMs) {
    nowMs.addAndGet(durationMs);
    for (Alarm alarm : List.copyOf(alarms)) {
      if (alarm.dueMs <= nowMs.get() && alarms.remove(alarm)) {
        alarm.task.run();
      }
    }
  }
}
