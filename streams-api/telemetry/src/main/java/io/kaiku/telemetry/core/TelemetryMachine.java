package io.kaiku.telemetry.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * The base of the three machines, which share their messages and keep their state on a disk. An I/O
 * error that a machine does not handle ends it before it has any effect, and its successor starts
 * from what is durable.
 */
public abstract sealed class TelemetryMachine
    implements Machine<TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent>
    permits ReporterMachine, LeaderMachine, HelperMachine {

  @Override
  public final void handle(
      In<TelemetryCommand, TelemetryMessage, TelemetryCommand> in,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {
    try {
      switch (in) {
        case In.Do(var command) -> onCommand(command, nowMs, out);
        case In.Fired(var timer) -> onCommand(timer, nowMs, out);
        case In.Asked(var from, long exchange, var request) ->
            out.reply(exchange, onRequest(from, request, nowMs, out));
        case In.Answered(long exchange, var response) -> onResponse(exchange, response, nowMs, out);
        case In.Failed(long exchange, var why) -> onFailure(exchange, why.detail(), nowMs, out);
        default -> {} // Connections do not matter, because each request dials if it must.
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read or write the state of telemetry", e);
    }
  }

  void onCommand(
      TelemetryCommand command,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {}

  TelemetryMessage onRequest(
      PeerId from,
      TelemetryMessage request,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {
    return new TelemetryMessage.Refused(RefusalCode.UNKNOWN_TASK);
  }

  void onResponse(
      long exchange,
      TelemetryMessage response,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out)
      throws IOException {}

  void onFailure(
      long exchange,
      String reason,
      long nowMs,
      Outbox<TelemetryMessage, TelemetryCommand, TelemetryEvent> out) {}
}
