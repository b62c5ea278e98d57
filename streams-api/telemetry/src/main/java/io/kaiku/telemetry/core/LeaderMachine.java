package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.telemetry.core.TelemetryCommand.Resume;
import io.kaiku.telemetry.core.TelemetryCommand.Start;
import io.kaiku.telemetry.core.TelemetryCommand.Tick;
import io.kaiku.telemetry.core.TelemetryEvent.Counted;
import io.kaiku.telemetry.core.TelemetryEvent.Problem;
import io.kaiku.telemetry.core.TelemetryMessage.Accepted;
import io.kaiku.telemetry.core.TelemetryMessage.Collected;
import io.kaiku.telemetry.core.TelemetryMessage.Refused;
import io.kaiku.telemetry.core.TelemetryMessage.Upload;
import io.kaiku.telemetry.core.TelemetryMessage.Verified;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The leader. It stores reports until their period closes, then verifies them with the helper, and
 * combines the two noisy shares into a result. Each task has at most one request in flight, for its
 * oldest closed period. A result is durable before it is emitted, so its noise is drawn only once.
 */
public final class LeaderMachine extends TelemetryMachine {
  /** The number of closed periods that may wait for the helper. */
  static final int MAX_WAITING_PERIODS = 8;

  private static final Backoff BACKOFF = new Backoff(1_000, 64_000);

  private final Map<Bytes, LedTask> tasks = new LinkedHashMap<>();
  private final Map<Long, LedTask> inFlight = new LinkedHashMap<>();
  private final RandomGenerator random;
  private long lastExchange;

  /** Loads the state of the tasks. The random source must be secure. */
  public LeaderMachine(List<AggregatorKeys> keys, Disk disk, RandomGenerator random)
      throws IOException {
    this.random = random;
    for (AggregatorKeys each : keys) {
      tasks.put(each.task().id(), new LedTask(each, new LeaderStore(disk, each.task())));
    }
  }

  @Override
  void onCommand(
      TelemetryCommand command,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {
    switch (command) {
      case Start() -> {
        for (LedTask task : tasks.values()) {
          task.emitState(out);
          out.after(0, new Tick(task.config));
        }
      }
      case Tick(TaskConfig task) -> stateOf(task).tick(nowMs, out);
      case Resume(TaskConfig task) -> stateOf(task).proceed(out);
      default -> throw new IllegalStateException("not a command of the leader: " + command);
    }
  }

  @Override
  TelemetryMessage onRequest(
      PeerId from,
      TelemetryMessage request,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    TelemetryMessage response = new Refused(RefusalCode.UNKNOWN_TASK);
    if (request instanceof Upload upload) {
      LedTask task = tasks.get(upload.taskId());
      response = task == null ? response : task.onUpload(from, upload, nowMs, out);
    }
    if (response instanceof Refused) {
      out.emit(new Counted("reports.refused", 1));
    }
    return response;
  }

  @Override
  void onResponse(
      long exchange,
      TelemetryMessage response,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {
    Objects.requireNonNull(inFlight.remove(exchange)).onResponse(response, out);
  }

  @Override
  void onFailure(
      long exchange,
      String reason,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    Objects.requireNonNull(inFlight.remove(exchange))
        .backOff("the helper does not respond: " + reason, out);
  }

  private LedTask stateOf(TaskConfig task) {
    return Objects.requireNonNull(tasks.get(task.id()));
  }

  /**
   * What the leader has seen in an open period. One report for each PeerId makes every report of a
   * flood cost a handshake, to which the limits on connections apply.
   */
  private record Seen(Set<Bytes> nonces, Set<PeerId> senders) {}

  private final class LedTask {
    final TaskConfig config;
    private final TaskParameters parameters;
    private final AggregatorKeys keys;
    private final LeaderStore store;
    private final Map<Long, Seen> seen = new LinkedHashMap<>();
    private @Nullable LeaderAggregation aggregation;

    /** Whether a request is in flight, or its retry is scheduled. */
    private boolean waiting;

    /** The failures since the last response, and the passes that were abandoned for this period. */
    private int failures;

    private int restarts;
    private String problem = "";

    LedTask(AggregatorKeys keys, LeaderStore store) throws IOException {
      this.keys = keys;
      this.config = keys.task();
      this.parameters = config.parameters();
      this.store = store;
      for (long period : store.openPeriods()) {
        Set<Bytes> nonces = seenIn(period).nonces();
        for (int from = 0; from < store.size(period); from += TelemetryMessage.MAX_JOB_REPORTS) {
          store.read(period, from).forEach(report -> nonces.add(SealedReport.nonceOf(report)));
        }
      }
    }

    TelemetryMessage onUpload(
        PeerId from,
        Upload upload,
        long nowMs,
        Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
      long period = upload.period();
      if (period < parameters.periodAt(nowMs - parameters.graceMs())
          || period > parameters.periodAt(nowMs + parameters.graceMs())
          || store.isOver(period)) {
        return new Refused(RefusalCode.WRONG_TIME);
      }
      if (upload.report().size() != SealedReport.uploadBytes(config)) {
        return new Refused(RefusalCode.MALFORMED);
      }
      Bytes nonce = SealedReport.nonceOf(upload.report());
      Seen earlier = seenIn(period);
      if (earlier.nonces().contains(nonce)) {
        return new Accepted();
      }
      if (earlier.senders().contains(from)) {
        return new Refused(RefusalCode.REPEATED_SENDER);
      }
      if (store.size(period) >= parameters.maxBatch()) {
        return new Refused(RefusalCode.BATCH_FULL);
      }
      try {
        store.append(period, upload.report());
      } catch (IOException e) {
        out.emit(new Problem(config, "cannot store a report: " + Causes.reason(e)));
        return new Refused(RefusalCode.UNAVAILABLE);
      }
      earlier.nonces().add(nonce);
      earlier.senders().add(from);
      out.emit(new Counted("reports.received", 1));
      emitState(out);
      return new Accepted();
    }

    private Seen seenIn(long period) {
      return seen.computeIfAbsent(
          period, unused -> new Seen(new LinkedHashSet<>(), new LinkedHashSet<>()));
    }

    void tick(long nowMs, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
        throws IOException {
      long oldestOpen = parameters.periodAt(nowMs - parameters.graceMs());
      for (long period : List.copyOf(store.openPeriods().headSet(oldestOpen))) {
        store.close(period);
      }
      seen.keySet().removeIf(period -> period < oldestOpen);
      if (!waiting) {
        proceed(out);
      }
      out.after(
          Math.min(parameters.closeMs(oldestOpen) - nowMs, Tick.MAX_INTERVAL_MS), new Tick(config));
    }

    /** Sends the next request, after it has withheld the periods that cannot be released. */
    void proceed(Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
        throws IOException {
      waiting = false;
      while (!waiting && !store.closedPeriods().isEmpty()) {
        if (aggregation == null) {
          aggregation = new LeaderAggregation(keys, store, store.closedPeriods().first());
        }
        if (!aggregation.isLargeEnough()) {
          conclude(
              aggregation.withheld("fewer than " + parameters.minBatch() + " valid reports"), out);
        } else if (store.closedPeriods().size() > MAX_WAITING_PERIODS) {
          conclude(aggregation.withheld("the helper did not complete it in time"), out);
        } else {
          waiting = true;
          inFlight.put(++lastExchange, this);
          out.ask(config.helper().peer(), lastExchange, aggregation.request());
        }
      }
    }

    void onResponse(
        TelemetryMessage response, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
        throws IOException {
      LeaderAggregation current = Objects.requireNonNull(aggregation);
      try {
        switch (response) {
          case Verified(List<Bytes> messages) -> current.onVerified(messages);
          case Collected(Bytes share) -> conclude(current.onCollected(share, random), out);
          case Refused(RefusalCode refusal) -> {
            String reason = "the helper refused, because " + refusal.description();
            if (refusal != RefusalCode.ALREADY_RELEASED) {
              restart(reason, out);
              return;
            }
            conclude(current.withheld(reason), out);
          }
          default -> throw new MalformedException("it is of the wrong kind");
        }
      } catch (MalformedException e) {
        restart("the helper's response is invalid: " + e.getMessage(), out);
        return;
      }
      failures = 0;
      proceed(out);
    }

    private void restart(
        String reason, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
      aggregation = null;
      backOff(reason, out);
      restarts++;
    }

    void backOff(String reason, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
      out.after(BACKOFF.delayMs(Math.max(failures, restarts)), new Resume(config));
      failures++;
      problem = reason;
      out.emit(new Problem(config, reason));
      emitState(out);
    }

    private void conclude(
        BatchResult result, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
        throws IOException {
      store.conclude(result);
      aggregation = null;
      restarts = 0;
      problem = "";
      out.emit(new Counted("reports.rejected", result.rejected()));
      out.emit(new Counted(result.counts().isEmpty() ? "periods.withheld" : "periods.released", 1));
      emitState(out);
    }

    void emitState(Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
      out.emit(
          new TelemetryEvent.LeaderState(config, store.results(), store.pendingReports(), problem));
    }
  }
}
