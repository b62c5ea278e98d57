package io.kaiku.telemetry.actor;

import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.telemetry.core.TaskConfig;
import io.kaiku.telemetry.core.TelemetryCommand;
import io.kaiku.telemetry.core.TelemetryEvent;
import io.kaiku.telemetry.core.TelemetryMessage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Connects the machine of a {@link TelemetryRole} to its actor, for one incarnation. */
final class TelemetryActor
    extends StateMachineAdapter<
        TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent> {
  private static final Logger LOG = LoggerFactory.getLogger(TelemetryActor.class);

  private final TelemetryRole role;
  private final CompletableFuture<Void> started;
  private final LogThrottle problems = new LogThrottle();

  /** Creates the adapter, which completes {@code started} when it has loaded its state. */
  TelemetryActor(
      Incarnation<TelemetryCommand, TelemetryMessage> incarnation,
      TelemetryRole role,
      CompletableFuture<Void> started) {
    super(incarnation);
    this.role = role;
    this.started = started;
    onStart(
        () -> {
          command(new TelemetryCommand.Start());
          started.complete(null);
        });
  }

  @Override
  public Machine<TelemetryCommand, TelemetryMessage, TelemetryCommand, TelemetryEvent> machine() {
    try {
      return role.machine(context);
    } catch (IOException e) {
      started.completeExceptionally(e);
      throw new UncheckedIOException(e);
    } catch (RuntimeException e) {
      started.completeExceptionally(e);
      throw e;
    }
  }

  @Override
  public Carrier<TelemetryMessage> carrier() {
    return role.carrier();
  }

  @Override
  public List<String> protocols() {
    return role.protocols();
  }

  /** Accepts requests from peers that have not announced the protocol, as reporters never do. */
  @Override
  public boolean isForAll() {
    return !protocols().isEmpty();
  }

  @Override
  public void emitted(TelemetryEvent event) {
    switch (event) {
      case TelemetryEvent.Counted(String name, long times) ->
          context.tools().counters().count(name, times);
      case TelemetryEvent.Problem(TaskConfig task, String description) -> {
        if (problems.record(1, context.tools().clock().nowMs()) > 0) {
          LOG.warn("telemetry task {}: {}", task, description);
        }
      }
      default -> role.onEvent(event, this::submit);
    }
  }
}
