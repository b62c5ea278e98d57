package io.kaiku.telemetry.core;

import static io.kaiku.telemetry.core.TaskFixture.PERIOD;
import static io.kaiku.telemetry.core.TaskFixture.PERIOD_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SimPeer;
import io.kaiku.telemetry.core.TelemetryMessage.Collect;
import io.kaiku.telemetry.core.TelemetryMessage.Collected;
import io.kaiku.telemetry.core.TelemetryMessage.Refused;
import io.kaiku.telemetry.core.TelemetryMessage.Verified;
import io.kaiku.telemetry.core.TelemetryMessage.Verify;
import io.kaiku.telemetry.core.prio3.Field128;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the helper against a leader that tries to isolate one reporter. */
class HelperMachineTest {
  private static final Refused RELEASED = new Refused(RefusalCode.ALREADY_RELEASED);
  private static final Refused OUT_OF_STEP = new Refused(RefusalCode.OUT_OF_STEP);

  private final List<SealedReport> reports = new ArrayList<>();
  private TaskFixture fixture;

  @BeforeEach
  void start() throws Exception {
    fixture = new TaskFixture(1, TaskFixture.parameters(8, 2, 3, 100));
    for (int i = 0; i < 4; i++) {
      SealedReport report = SealedReport.of(fixture.task, PERIOD, 0, fixture.random);
      reports.add(report.forwarded(fixture.leaderKeys.verifyInit(PERIOD, report).verifierShare()));
    }
    fixture.nowMs += PERIOD_MS;
  }

  @Test
  void aReplayedReportCountsOnceAndCannotFillTheBatch() throws Exception {
    assertThat(accepted(verify(0, 0, 0))).containsExactly(true, false);
    assertThat(accepted(verify(1, 0))).containsExactly(false);

    assertThat(collect(0, 0)).isEqualTo(OUT_OF_STEP);
    assertThat(collect(0)).isEqualTo(new Refused(RefusalCode.BATCH_TOO_SMALL));
  }

  @Test
  void aRepeatedJobGetsTheSameResponseAndAGapIsRefused() throws Exception {
    verify(0, 0);
    TelemetryMessage first = verify(1, 1);

    assertThat(verify(1, 2)).isEqualTo(first);
    assertThat(verify(3, 2)).isEqualTo(OUT_OF_STEP);
    assertThat(verify(-1, 2)).isEqualTo(OUT_OF_STEP);
    assertThat(collect(0, 2)).isEqualTo(OUT_OF_STEP);
    assertThat(collect(0, 1)).isInstanceOf(Collected.class);
  }

  @Test
  void theBatchIsBounded() throws Exception {
    assertThat(accepted(verify(0, 0, 1, 2, 3))).containsExactly(true, true, true, false);
  }

  @Test
  void onlyTheLeaderIsServedAndOnlyAfterThePeriod() throws Exception {
    Verify request = new Verify(fixture.task.id(), PERIOD, 0, List.of());
    assertThat(fixture.toHelper(SimPeer.numbered(1), request))
        .isEqualTo(new Refused(RefusalCode.UNKNOWN_TASK));
    fixture.nowMs--;
    assertThat(fixture.toHelper(request)).isEqualTo(new Refused(RefusalCode.WRONG_TIME));
  }

  @Test
  void aReportCannotMoveToALaterPeriod() throws Exception {
    fixture.nowMs += PERIOD_MS;
    var moved = new Verify(fixture.task.id(), PERIOD + 1, 0, List.of(reports.get(0).encode()));

    assertThat(accepted(fixture.toHelper(moved))).containsExactly(false);
  }

  @Test
  void aPeriodHasOneShareAlsoAfterARestart() throws Exception {
    TelemetryMessage share = release(0, 1, 2);

    assertThat(share).isInstanceOf(Collected.class).isEqualTo(release(0, 1, 2));
    assertThat(release(0, 1)).isEqualTo(RELEASED);
    fixture.helperDisk.crash();
    fixture.restartHelper();
    assertThat(release(0, 1)).isEqualTo(RELEASED);
    assertThat(release(0, 1, 2)).isEqualTo(share);
  }

  @Test
  void damagedOrLostStateReleasesNothingAgain() throws Exception {
    assertThat(release(0, 1, 2)).isInstanceOf(Collected.class);

    fixture.helperDisk.flipBit();
    fixture.restartHelper();
    assertThat(release(0, 1, 2)).isEqualTo(RELEASED);

    fixture.helperDisk = new SimDisk(fixture.random);
    fixture.restartHelper();
    assertThat(release(0, 1, 2)).isEqualTo(RELEASED);
  }

  @Test
  void aFailureAtAnyDiskOperationYieldsAtMostOneShare() throws Exception {
    SimDisk before = fixture.helperDisk.copy();
    int failures = 0;
    for (int attempt = 0; attempt < 32; attempt++) {
      fixture.helperDisk = before.copy();
      fixture.restartHelper();
      fixture.helperDisk.crashAfter(attempt % 8);
      Set<TelemetryMessage> shares = new HashSet<>();
      try {
        shares.add(release(0, 1));
      } catch (UncheckedIOException e) {
        failures++;
      }
      // The actor restarts without a power cut, and then the power fails.
      fixture.helperDisk.mode(SimDisk.Mode.HEALTHY);
      fixture.helperDisk.crashAfter(Integer.MAX_VALUE);
      fixture.restartHelper();
      shares.add(release(0, 1));
      fixture.helperDisk.crash();
      fixture.restartHelper();
      shares.add(release(0, 1));

      assertThat(shares).singleElement().isInstanceOf(Collected.class);
    }
    assertThat(failures).isBetween(20, 31);
  }

  private TelemetryMessage release(int... indexes) throws MalformedException {
    verify(0, indexes);
    return collect(indexes);
  }

  private TelemetryMessage verify(int job, int... indexes) throws MalformedException {
    List<Bytes> encoded = new ArrayList<>();
    for (int index : indexes) {
      encoded.add(reports.get(index).encode());
    }
    return fixture.toHelper(new Verify(fixture.task.id(), PERIOD, job, encoded));
  }

  private TelemetryMessage collect(int... indexes) throws MalformedException {
    var batch = new ReportBatch(fixture.task.parameters());
    for (int index : indexes) {
      batch.add(reports.get(index), Field128.zeros(8));
    }
    return fixture.toHelper(new Collect(fixture.task.id(), PERIOD, batch.size(), batch.checksum()));
  }

  private static List<Boolean> accepted(TelemetryMessage response) {
    return ((Verified) response).messages().stream().map(message -> !message.isEmpty()).toList();
  }
}
