package io.kaiku.telemetry.actor;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.kernel.error.Causes;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.storage.DataDirectoryFormat;
import io.kaiku.streams.KaikuException;
import io.kaiku.telemetry.core.AggregatorKeys;
import io.kaiku.telemetry.core.TaskConfig;
import io.kaiku.telemetry.core.TelemetryCommand;
import io.kaiku.telemetry.core.TelemetryEvent;
import io.kaiku.telemetry.core.TelemetryMessage;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.jspecify.annotations.Nullable;

/**
 * The actor of a reporter, a leader or a helper, with its directory. It runs on a dispatcher that
 * may block, until it is closed or its peer stops. The factory methods block until it has loaded
 * its state.
 */
public final class RunningRole implements AutoCloseable {
  private final CompletableFuture<Void> closing = new CompletableFuture<>();
  private final CompletableFuture<Void> ended;

  /** Starts a reporter. Each task's ID maps to a measurement, which may block. */
  public static RunningRole reporter(
      PeerHandle peer, List<TaskConfig> tasks, Map<Bytes, IntSupplier> measurements) {
    return start(peer, "reporter", disk -> new ReporterRole(peer, tasks, measurements, disk));
  }

  /** Starts a leader, on a peer with a data directory. The listener runs in the actor. */
  public static RunningRole leader(
      PeerHandle peer, List<AggregatorKeys> tasks, Consumer<TelemetryEvent.LeaderState> listener) {
    return start(
        peer, "leader", disk -> new LeaderRole(tasks, Objects.requireNonNull(disk), listener));
  }

  /** Starts a helper, on a peer with a data directory. */
  public static RunningRole helper(PeerHandle peer, List<AggregatorKeys> tasks) {
    return start(peer, "helper", disk -> new HelperRole(tasks, Objects.requireNonNull(disk)));
  }

  private static RunningRole start(
      PeerHandle peer, String name, Function<@Nullable Disk, TelemetryRole> role) {
    Path directory =
        peer.dataFolder().map(data -> data.resolve("telemetry").resolve(name)).orElse(null);
    Disk disk = directory == null ? null : open(directory, name);
    var started = new CompletableFuture<Void>();
    var running = new RunningRole(peer, name, role.apply(disk), disk, started);
    try {
      started.join();
      return running;
    } catch (CompletionException e) {
      running.close();
      throw e.getCause() instanceof KaikuException stopped
          ? stopped
          : unusable(directory, Objects.requireNonNull(e.getCause()));
    }
  }

  private RunningRole(
      PeerHandle peer,
      String name,
      TelemetryRole role,
      @Nullable Disk disk,
      CompletableFuture<Void> started) {
    Runnable release = disk == null ? () -> {} : disk::close;
    if (role.protocols().stream().anyMatch(peer.self().protocols()::contains)) {
      release.run();
      throw new KaikuException.AlreadyServed(
          role.protocols(), new IllegalStateException("the application handles it"));
    }
    try {
      ended =
          peer.attach(
                  "telemetry-" + name,
                  DispatcherSelector.blocking(),
                  context ->
                      Incarnation
                          .<TelemetryCommand, TelemetryCommand, TelemetryMessage, TelemetryCommand,
                              TelemetryEvent>
                              behavior(
                                  TelemetryCommand.class,
                                  context,
                                  incarnation -> new TelemetryActor(incarnation, role, started)),
                  closing)
              .thenRun(release)
              .toCompletableFuture();
    } catch (IllegalStateException e) {
      release.run();
      throw alreadyRunning(name, e);
    }
    var unused =
        ended.thenRun(
            () -> started.completeExceptionally(new KaikuException.Stopped("starting telemetry")));
  }

  private static Disk open(Path directory, String name) {
    try {
      return FileDisk.open(directory);
    } catch (StoreException e) {
      // Only the lock fails without a cause, and only this peer uses its data directory.
      throw e.getCause() == null ? alreadyRunning(name, e) : unusable(directory, e.getCause());
    }
  }

  private static KaikuException alreadyRunning(String name, Exception cause) {
    return new KaikuException.Misconfigured(
        "peer",
        "this peer already runs a telemetry " + name,
        "give all tasks to one, or close the other first",
        cause);
  }

  private static KaikuException unusable(@Nullable Path directory, Throwable cause) {
    return new KaikuException.Misconfigured(
        DataDirectoryFormat.SETTING,
        "the state of telemetry in "
            + directory
            + " cannot be used: "
            + (cause instanceof Exception e ? Causes.reason(e) : cause),
        "make the directory writable",
        cause);
  }

  /** Stops the actor, and blocks until it has released its directory. Idempotent. */
  @Override
  public void close() {
    closing.complete(null);
    ended.join();
  }
}
