package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.telemetry.core.TelemetryCommand.Measured;
import io.kaiku.telemetry.core.TelemetryCommand.Resend;
import io.kaiku.telemetry.core.TelemetryCommand.Start;
import io.kaiku.telemetry.core.TelemetryCommand.Tick;
import io.kaiku.telemetry.core.TelemetryMessage.Accepted;
import io.kaiku.telemetry.core.TelemetryMessage.Refused;
import io.kaiku.telemetry.core.TelemetryMessage.Upload;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.random.RandomGenerator;

/**
 * Sends at most one report for each task and period, at a uniformly random time. It records the
 * period before it measures, so a crash can lose a report but never cause a second one. A retry
 * sends the same bytes, which the leader counts once.
 */
public final class ReporterMachine extends TelemetryMachine {
  static final int MAX_ATTEMPTS = 5;

  private final List<TaskConfig> tasks;
  private final ReportedPeriods reported;
  private final RandomGenerator random;
  private final Map<Bytes, Long> dueMs = new LinkedHashMap<>();
  private final Map<Long, Resend> inFlight = new LinkedHashMap<>();
  private long lastExchange;

  /** Creates the machine. The random source must be secure. */
  public ReporterMachine(
      List<TaskConfig> tasks, ReportedPeriods reported, RandomGenerator random, long nowMs)
      throws IOException {
    this.tasks = tasks;
    this.reported = reported;
    this.random = random;
    for (TaskConfig task : tasks) {
      schedule(task, nowMs);
    }
  }

  @Override
  void onCommand(
      TelemetryCommand command,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {
    switch (command) {
      case Start() -> tasks.forEach(task -> out.after(0, new Tick(task)));
      case Tick(TaskConfig task) -> tick(task, nowMs, out);
      case Measured(TaskConfig task, long period, int bucket) -> {
        Bytes report = SealedReport.of(task, period, bucket, random).encode();
        send(new Resend(task, new Upload(task.id(), period, report), 1), out);
      }
      case Resend resend -> send(resend, out);
      default -> throw new IllegalStateException("not a command of the reporter: " + command);
    }
  }

  private void tick(
      TaskConfig task, long nowMs, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {
    TaskParameters parameters = task.parameters();
    long due = Objects.requireNonNull(dueMs.get(task.id()));
    if (nowMs >= due) {
      long period = parameters.periodAt(due);
      if (nowMs < parameters.closeMs(period)) { // otherwise the host has slept through the period
        reported.use(task, period);
        out.emit(new TelemetryEvent.Measure(task, period));
      }
      due = schedule(task, nowMs);
    }
    out.after(Math.min(due - nowMs, Tick.MAX_INTERVAL_MS), new Tick(task));
  }

  /** Chooses a time in what remains of the first unused period. */
  private long schedule(TaskConfig task, long nowMs) throws IOException {
    TaskParameters parameters = task.parameters();
    long current = parameters.periodAt(nowMs);
    long period = Math.max(current, reported.last(task, current) + 1);
    long due =
        random.nextLong(
            Math.max(nowMs, parameters.startMs(period)), parameters.startMs(period + 1));
    dueMs.put(task.id(), due);
    return due;
  }

  private void send(
      Resend attempt, Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    inFlight.put(++lastExchange, attempt);
    out.ask(attempt.task().leader().peer(), lastExchange, attempt.upload());
  }

  @Override
  void onResponse(
      long exchange,
      TelemetryMessage response,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    Resend attempt = Objects.requireNonNull(inFlight.remove(exchange));
    switch (response) {
      case Accepted() -> out.emit(new TelemetryEvent.Counted("reports.sent", 1));
      case Refused(RefusalCode refusal) -> {
        String reason = "the leader refused it, because " + refusal.description();
        if (refusal == RefusalCode.UNAVAILABLE || refusal == RefusalCode.WRONG_TIME) {
          retry(attempt, reason, nowMs, out);
        } else {
          giveUp(attempt, reason, out);
        }
      }
      default -> giveUp(attempt, "the leader sent a response of the wrong kind", out);
    }
  }

  @Override
  void onFailure(
      long exchange,
      String reason,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    retry(Objects.requireNonNull(inFlight.remove(exchange)), reason, nowMs, out);
  }

  /** Tries again at a random time, so that the reporters do not all return after an outage. */
  private void retry(
      Resend failed,
      String reason,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    long remainingMs = failed.task().parameters().closeMs(failed.upload().period()) - nowMs;
    if (failed.attempt() == MAX_ATTEMPTS || remainingMs < 2) {
      giveUp(failed, reason, out);
    } else {
      out.after(
          random.nextLong(remainingMs / 2),
          new Resend(failed.task(), failed.upload(), failed.attempt() + 1));
    }
  }

  private static void giveUp(
      Resend failed,
      String reason,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    out.emit(new TelemetryEvent.Counted("reports.failed", 1));
    out.emit(new TelemetryEvent.Problem(failed.task(), "a report was not delivered: " + reason));
  }
}
