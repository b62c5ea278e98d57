package io.kaiku.telemetry.core;

import static io.kaiku.telemetry.core.TaskFixture.parameters;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.lang.management.ManagementFactory;
import java.util.Collections;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ReportCostTest {
  @Test
  void anUploadOf32BucketsHasLessThan2KiB() throws Exception {
    var fixture = new TaskFixture(1, parameters(32, 2, 2, 1_000));

    assertThat(TelemetryCodec.encode(fixture.report(0)).size()).isEqualTo(1_224);
  }

  @Test
  void theLargestTaskFitsEveryLimit() throws Exception {
    var fixture = new TaskFixture(1, parameters(TaskParameters.MAX_BUCKETS, 2, 2, 1_000));
    SealedReport report = SealedReport.of(fixture.task, 1, 0, fixture.random);
    Bytes forwarded =
        report.forwarded(fixture.leaderKeys.verifyInit(1, report).verifierShare()).encode();
    var job =
        new TelemetryMessage.Verify(
            fixture.task.id(),
            1,
            0,
            Collections.nCopies(TelemetryMessage.MAX_JOB_REPORTS, forwarded));

    assertThat(TelemetryCodec.encode(fixture.upload(report)).size())
        .isLessThan(TelemetryCodec.MAX_UPLOAD_BYTES);
    assertThat(TelemetryCodec.decodeRequest(TelemetryCodec.encode(job))).isEqualTo(job);
  }

  /** Prints the CPU time of this thread for each round; the first includes the warm-up. */
  @Test
  @Tag("long")
  void printsTheProcessorTimeOfAReport() throws Exception {
    var fixture = new TaskFixture(1, parameters(32, 2, 1_000, 1_000));
    for (int reports : new int[] {2, 20, 1_000, 1_000}) {
      long reportingNanos = 0;
      for (int i = 0; i < reports; i++) {
        long before = cpuNanos();
        var upload = fixture.report(i % 32);
        reportingNanos += cpuNanos() - before;
        fixture.toLeader(upload);
      }
      long before = cpuNanos();
      assertThat(fixture.collect().reports()).isEqualTo(reports);
      System.out.printf(
          Locale.ROOT,
          "%d reports: %.2f ms each to shard and seal, %.2f ms for both aggregators%n",
          reports,
          (double) reportingNanos / 1e6 / reports,
          (double) (cpuNanos() - before) / 1e6 / reports);
    }
  }

  private static long cpuNanos() {
    return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
  }
}
