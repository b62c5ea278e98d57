package io.kaiku.telemetry.core;

import static io.kaiku.telemetry.core.TaskFixture.LITTLE_NOISE;
import static io.kaiku.telemetry.core.TaskFixture.PERIOD;
import static io.kaiku.telemetry.core.TaskFixture.PERIOD_MS;
import static io.kaiku.telemetry.core.TaskFixture.parameters;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SimPeer;
import io.kaiku.telemetry.core.TelemetryMessage.Accepted;
import io.kaiku.telemetry.core.TelemetryMessage.Collect;
import io.kaiku.telemetry.core.TelemetryMessage.Collected;
import io.kaiku.telemetry.core.TelemetryMessage.Refused;
import io.kaiku.telemetry.core.TelemetryMessage.Upload;
import io.kaiku.telemetry.core.TelemetryMessage.Verified;
import io.kaiku.telemetry.core.TelemetryMessage.Verify;
import io.kaiku.telemetry.core.prio3.Field128;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the leader against dishonest reporters and a dishonest helper. */
class LeaderMachineTest {
  private static final Accepted ACCEPTED = new Accepted();

  private TaskFixture fixture;

  @BeforeEach
  void start() throws Exception {
    fixture = new TaskFixture(1, parameters(3, 3, 70, LITTLE_NOISE));
  }

  @Test
  void onlyValidReportsCountAndEachOnce() throws Exception {
    Upload repeated = fixture.report(0);
    Upload ofAnotherPeriod =
        fixture.upload(SealedReport.of(fixture.task, PERIOD - 1, 0, fixture.random));
    upload(repeated, repeated, fixture.report(1), fixture.report(1), ofAnotherPeriod);
    fixture.restartLeader();
    upload(repeated, fixture.forgery(1_000, -999), garbage());

    assertThat(fixture.collect()).isEqualTo(new BatchResult(PERIOD, 3, 3, List.of(1L, 2L, 0L), ""));
    assertThat(fixture.state.pendingReports()).isZero();
    assertThat(fixture.leaderDisk.files()).singleElement().asString().endsWith("1000.result");
  }

  @Test
  void uploadsOutsideTheLimitsAreRefused() throws Exception {
    Bytes id = fixture.task.id();
    Bytes report = garbage().report();
    assertRefused(new Upload(Bytes.wrap(new byte[32]), PERIOD, report), RefusalCode.UNKNOWN_TASK);
    assertRefused(new Collect(id, PERIOD, 0, Bytes.EMPTY), RefusalCode.UNKNOWN_TASK);
    assertRefused(new Upload(id, PERIOD, report.slice(1)), RefusalCode.MALFORMED);
    for (long period : new long[] {Long.MIN_VALUE, PERIOD - 2, PERIOD + 1, Long.MAX_VALUE}) {
      assertRefused(new Upload(id, period, report), RefusalCode.WRONG_TIME);
    }

    assertThat(fixture.toLeader(SimPeer.numbered(999), garbage())).isEqualTo(ACCEPTED);
    assertThat(fixture.toLeader(SimPeer.numbered(999), garbage()))
        .isEqualTo(new Refused(RefusalCode.REPEATED_SENDER));
    for (int i = 1; i < 70; i++) {
      upload(garbage());
    }
    assertRefused(garbage(), RefusalCode.BATCH_FULL);
  }

  @Test
  void aClosedPeriodStaysClosedWhenTheClockGoesBack() throws Exception {
    upload(fixture.report(0), fixture.report(0), fixture.report(0));
    fixture.closePeriod();
    fixture.nowMs = PERIOD * PERIOD_MS;
    fixture.restartLeader();

    assertRefused(fixture.report(0), RefusalCode.WRONG_TIME);
  }

  @Test
  void aFullDiskRefusesUploadsAndLeavesTheBatchIntact() throws Exception {
    upload(fixture.report(0), fixture.report(0));
    fixture.leaderDisk.capacity(fixture.leaderDisk.used() + 100);
    Upload third = fixture.report(2);
    assertRefused(third, RefusalCode.UNAVAILABLE);
    fixture.leaderDisk.capacity(Long.MAX_VALUE);
    upload(third);

    assertThat(fixture.collect().counts()).containsExactly(2L, 0L, 1L);
  }

  @Test
  void aBatchThatIsTooSmallAfterVerificationIsNeverCollected() throws Exception {
    upload(fixture.report(0), fixture.report(0), fixture.forgery(2));
    fixture.closePeriod();
    fixture.aggregate(
        request -> {
          assertThat(request).isInstanceOf(Verify.class);
          return fixture.toHelper(request);
        });

    assertThat(fixture.state.results())
        .containsExactly(new BatchResult(PERIOD, 2, 1, List.of(), "fewer than 3 valid reports"));
  }

  @Test
  void aHelperThatRestartsBetweenJobsGetsThePeriodAgain() throws Exception {
    upload(fixture.report(0), fixture.report(0));
    for (int i = 0; i < TelemetryMessage.MAX_JOB_REPORTS; i++) {
      upload(garbage());
    }
    upload(fixture.report(1));
    fixture.closePeriod();
    var restarted = new AtomicBoolean();
    TaskFixture.Helper restarting =
        request -> {
          if (request instanceof Verify verify && verify.job() == 1 && !restarted.getAndSet(true)) {
            fixture.restartHelper();
          }
          return fixture.toHelper(request);
        };

    fixture.aggregate(restarting);
    assertThat(fixture.state.problem()).contains("as after a restart");
    fixture.aggregate(restarting);

    assertThat(fixture.state.results())
        .containsExactly(new BatchResult(PERIOD, 3, 64, List.of(2L, 1L, 0L), ""));
    assertThat(fixture.state.problem()).isEmpty();
  }

  @Test
  void invalidResponsesDelayAPeriodButDoNotSpoilIt() throws Exception {
    upload(fixture.report(0), fixture.report(0), fixture.report(1));
    fixture.closePeriod();
    for (TelemetryMessage lie :
        List.of(
            ACCEPTED,
            new Verified(List.of()),
            new Verified(Collections.nCopies(3, Bytes.wrap(new byte[32]))),
            new Collected(Field128.encode(Field128.zeros(3))))) {
      fixture.aggregate(request -> lie);
      assertThat(fixture.state.problem()).startsWith("the helper's response is invalid");
      assertThat(fixture.state.results()).isEmpty();
    }
    fixture.aggregate(fixture::toHelper);

    assertThat(fixture.state.results().getFirst().counts()).containsExactly(2L, 1L, 0L);
  }

  @Test
  void anImpossibleShareWithholdsThePeriodForGood() throws Exception {
    upload(fixture.report(0), fixture.report(0), fixture.report(1));
    fixture.closePeriod();
    fixture.aggregate(
        request ->
            request instanceof Collect
                ? new Collected(Field128.encode(Field128.zeros(3)))
                : fixture.toHelper(request));
    fixture.restartLeader();
    fixture.tick();
    fixture.aggregate(fixture::toHelper);

    assertThat(fixture.state.results())
        .singleElement()
        .extracting(BatchResult::withheld)
        .isEqualTo("the helper's share gives impossible counts");
  }

  @Test
  void waitingPeriodsAndResultsAreBounded() throws Exception {
    int periods = LeaderStore.MAX_RESULTS + LeaderMachine.MAX_WAITING_PERIODS + 2;
    for (int i = 0; i < periods; i++) {
      upload(garbage());
      if (i >= LeaderStore.MAX_RESULTS) {
        upload(garbage(), garbage());
      }
      fixture.closePeriod();
      fixture.aggregate(request -> new Refused(RefusalCode.UNAVAILABLE));
    }

    assertThat(fixture.state.pendingReports()).isEqualTo(3 * LeaderMachine.MAX_WAITING_PERIODS);
    assertThat(fixture.state.results()).hasSize(LeaderStore.MAX_RESULTS);
    assertThat(fixture.state.results().getFirst().withheld()).contains("in time");
    assertThat(fixture.leaderDisk.files()).hasSize(periods - 2);
  }

  @Test
  void aDamagedResultIsWithheld() throws Exception {
    upload(fixture.report(0), fixture.report(0), fixture.report(1));
    fixture.collect();
    fixture.leaderDisk.flipBit();
    fixture.restartLeader();

    assertThat(fixture.state.results().getFirst().withheld()).contains("damaged");
  }

  private Upload garbage() {
    Bytes report = TaskConfig.randomBytes(SealedReport.uploadBytes(fixture.task), fixture.random);
    return new Upload(fixture.task.id(), fixture.period(), report);
  }

  private void upload(Upload... uploads) throws MalformedException {
    for (Upload upload : uploads) {
      assertThat(fixture.toLeader(upload)).isEqualTo(ACCEPTED);
    }
  }

  private void assertRefused(TelemetryMessage request, RefusalCode refusal)
      throws MalformedException {
    assertThat(fixture.toLeader(request)).isEqualTo(new Refused(refusal));
  }
}
