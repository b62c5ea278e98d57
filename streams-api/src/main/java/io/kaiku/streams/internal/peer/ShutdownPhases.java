package io.kaiku.streams.internal.peer;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.apache.pekko.Done;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops a peer in the {@link CoordinatedShutdown} of the application's actor system, which would
 * otherwise end its actors during running calls. Its handlers end together with the application's
 * other requests. It stops only in the last phase before the system, so that the tasks of the
 * phases in between can still publish and call.
 */
final class ShutdownPhases {
  private static final Logger LOG = LoggerFactory.getLogger("io.kaiku.streams.Peer");

  /** With Pekko's default timeouts, it takes both to cover Kaiku's default shutdown timeout. */
  private static final List<String> DRAINING =
      List.of(
          CoordinatedShutdown.PhaseServiceRequestsDone(), CoordinatedShutdown.PhaseServiceStop());

  private final PeerRuntime runtime;
  private final List<Cancellable> tasks = new ArrayList<>();
  private final AtomicBoolean isDraining = new AtomicBoolean();
  private final CompletableFuture<Done> drained = new CompletableFuture<>();

  /** Adds the tasks of a peer. */
  ShutdownPhases(PeerRuntime runtime) {
    this.runtime = runtime;
    CoordinatedShutdown shutdown = CoordinatedShutdown.get(runtime.system());
    for (String phase : DRAINING) {
      add(shutdown, phase, "drain", this::drain);
    }
    add(shutdown, CoordinatedShutdown.PhaseBeforeActorSystemTerminate(), "stop", this::stop);
  }

  /** Removes the tasks, because the system may outlive any number of peers. */
  void cancel() {
    tasks.forEach(Cancellable::cancel);
  }

  private void add(
      CoordinatedShutdown shutdown,
      String phase,
      String action,
      Supplier<CompletionStage<Done>> task) {
    String name = "kaiku-" + action + "-" + runtime.handle().id();
    tasks.add(shutdown.addCancellableTask(phase, name, task));
  }

  private CompletionStage<Done> drain() {
    if (isDraining.compareAndSet(false, true)) {
      runtime.durable().onShutdown();
      var unused =
          runtime
              .drainHandlers(false)
              .whenComplete((done, failure) -> drained.complete(Done.getInstance()));
    }
    return drained;
  }

  private CompletionStage<Done> stop() {
    if (isDraining.get() && !drained.isDone()) {
      LOG.warn(
          "the actor system is ending before the handlers of this peer have finished; raise"
              + " pekko.coordinated-shutdown.phases.service-stop.timeout to"
              + " kaiku.streams.shutdown-timeout");
    }
    return isDraining.get() ? runtime.stopDrained() : runtime.stop(false);
  }
}
