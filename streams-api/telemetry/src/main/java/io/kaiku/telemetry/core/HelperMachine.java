package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.telemetry.core.TelemetryEvent.Counted;
import io.kaiku.telemetry.core.TelemetryMessage.Collect;
import io.kaiku.telemetry.core.TelemetryMessage.Collected;
import io.kaiku.telemetry.core.TelemetryMessage.Refused;
import io.kaiku.telemetry.core.TelemetryMessage.Verified;
import io.kaiku.telemetry.core.TelemetryMessage.Verify;
import io.kaiku.telemetry.core.prio3.Field128;
import io.kaiku.telemetry.core.prio3.Prio3Histogram;
import io.kaiku.telemetry.proto.StoredRelease;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The helper, which protects the reporters from the leader and trusts it for nothing.
 *
 * <p>It verifies one period of a task at a time, in memory, and counts each nonce once. It releases
 * periods in ascending order, and stores its noisy share before it sends it. The leader can get
 * that share again, but never one with other noise or of other reports.
 */
public final class HelperMachine extends TelemetryMachine {
  private static final String RELEASED = "released";

  private final Map<Bytes, HelpedTask> tasks = new LinkedHashMap<>();
  private final RandomGenerator random;

  /** Loads the state of the tasks. The random source must be secure. */
  public HelperMachine(List<AggregatorKeys> keys, Disk disk, RandomGenerator random, long nowMs)
      throws IOException {
    this.random = random;
    for (AggregatorKeys each : keys) {
      tasks.put(each.task().id(), new HelpedTask(each, disk, nowMs));
    }
  }

  @Override
  TelemetryMessage onRequest(
      PeerId from,
      TelemetryMessage message,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {
    if (message instanceof TelemetryMessage.Request request) {
      HelpedTask task = tasks.get(request.taskId());
      if (task != null && task.config.leader().peer().equals(from)) {
        return task.onRequest(request, nowMs, out);
      }
    }
    return new Refused(RefusalCode.UNKNOWN_TASK);
  }

  /** The verification of one period. */
  private static final class Session {
    final long period;
    final ReportBatch batch;
    final Set<Bytes> nonces = new LinkedHashSet<>();
    int lastJob = -1;
    Verified lastResponse = new Verified(List.of());

    Session(long period, TaskParameters parameters) {
      this.period = period;
      this.batch = new ReportBatch(parameters);
    }
  }

  private final class HelpedTask {
    final TaskConfig config;
    private final AggregatorKeys keys;
    private final PeriodFiles files;
    private long releasedPeriod;

    /** The share of that period; without reports if it is not available. */
    private StoredRelease release;

    private @Nullable Session session;

    HelpedTask(AggregatorKeys keys, Disk disk, long nowMs) throws IOException {
      this.keys = keys;
      this.config = keys.task();
      this.files = new PeriodFiles(disk, config);
      NavigableSet<Long> stored = files.periods(RELEASED);
      if (stored.isEmpty()) {
        // The state may have been lost, so every period that has ended counts as released.
        releasedPeriod = config.parameters().periodAt(nowMs) - 1;
        files.put(releasedPeriod, RELEASED, Bytes.EMPTY);
      } else {
        releasedPeriod = stored.last();
      }
      release =
          StoredRelease.parseFrom(
              files.get(releasedPeriod, RELEASED).orElse(Bytes.EMPTY).toArray());
    }

    TelemetryMessage onRequest(
        TelemetryMessage.Request request,
        long nowMs,
        Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
        throws IOException {
      long period = request.period();
      if (period < releasedPeriod || (period == releasedPeriod && !release.hasReports())) {
        return new Refused(RefusalCode.ALREADY_RELEASED);
      }
      if (period >= config.parameters().periodAt(nowMs)) {
        return new Refused(RefusalCode.WRONG_TIME);
      }
      return switch (request) {
        // Also after the release, because a leader that has restarted must rebuild its own share.
        case Verify verify -> verify(verify, out);
        case Collect collect -> period == releasedPeriod ? repeat(collect) : release(collect, out);
        case TelemetryMessage.Upload upload -> new Refused(RefusalCode.UNKNOWN_TASK);
      };
    }

    private TelemetryMessage verify(
        Verify request, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
      if (request.job() == 0) {
        session = new Session(request.period(), config.parameters());
      }
      Session current = session;
      if (current == null || current.period != request.period()) {
        return new Refused(RefusalCode.OUT_OF_STEP);
      }
      if (request.job() == current.lastJob + 1) {
        int before = current.batch.size();
        List<Bytes> messages = new ArrayList<>();
        request.reports().forEach(report -> messages.add(add(current, report)));
        current.lastJob++;
        current.lastResponse = new Verified(messages);
        out.emit(new Counted("reports.verified", current.batch.size() - before));
      }
      return request.job() == current.lastJob
          ? current.lastResponse
          : new Refused(RefusalCode.OUT_OF_STEP);
    }

    /** Adds a valid report to the batch and returns its verifier message, or else empty bytes. */
    private Bytes add(Session current, Bytes encoded) {
      try {
        SealedReport report = SealedReport.decode(config, encoded);
        if (current.nonces.contains(report.nonce())
            || current.batch.size() == config.parameters().maxBatch()) {
          return Bytes.EMPTY;
        }
        Prio3Histogram.Verification own = keys.verifyInit(current.period, report);
        Bytes message =
            config.prio3().verifierMessage(List.of(report.leaderPart(), own.verifierShare()));
        current.batch.add(report, own.finish(message));
        current.nonces.add(report.nonce());
        return message;
      } catch (MalformedException invalid) {
        return Bytes.EMPTY;
      }
    }

    private TelemetryMessage release(
        Collect request, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
        throws IOException {
      Session current = session;
      if (current == null
          || current.period != request.period()
          || current.batch.size() != request.size()
          || !current.batch.checksum().equals(request.checksum())) {
        return new Refused(RefusalCode.OUT_OF_STEP);
      }
      if (current.batch.size() < config.parameters().minBatch()) {
        return new Refused(RefusalCode.BATCH_TOO_SMALL);
      }
      Bytes share = Field128.encode(current.batch.withNoise(random));
      release =
          StoredRelease.newBuilder()
              .setReports(TelemetryCodec.reportSetOf(request))
              .setAggregateShare(ProtoBytes.toByteString(share))
              .build();
      releasedPeriod = request.period();
      files.putOnly(releasedPeriod, RELEASED, ProtoBytes.encode(release));
      out.emit(new Counted("periods.released", 1));
      return repeat(request);
    }

    private TelemetryMessage repeat(Collect request) {
      session = null;
      return release.getReports().equals(TelemetryCodec.reportSetOf(request))
          ? new Collected(ProtoBytes.fromByteString(release.getAggregateShare()))
          : new Refused(RefusalCode.ALREADY_RELEASED);
    }
  }
}
