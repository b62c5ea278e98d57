package io.kaiku.telemetry;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.storage.DataDirectoryFormat;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.telemetry.actor.RunningRole;
import io.kaiku.telemetry.core.AggregatorKeys;
import io.kaiku.telemetry.core.TelemetryEvent.LeaderState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Runs a peer as the leader or the helper of tasks, whichever each task names it as. It runs until
 * it is closed or its peer stops. Only the leader has results. Thread-safe.
 */
public final class TelemetryAggregator implements AutoCloseable {

  private final List<TelemetryTask> tasks;
  private final Map<Bytes, LeaderState> led = new ConcurrentHashMap<>();
  private final List<RunningRole> roles = new ArrayList<>();

  private TelemetryAggregator(List<TelemetryTask> tasks) {
    this.tasks = tasks;
  }

  /**
   * Starts to aggregate up to 16 tasks, and blocks until their state is loaded. A leader's peer
   * leaves overlay monitoring, which would show other peers when reporters connect.
   *
   * @throws KaikuException.Misconfigured if the peer has no data directory, leads in a network with
   *     tickets, or a task does not name its key
   */
  public static TelemetryAggregator start(Peer peer, List<TelemetryTask> tasks) {
    var aggregator = new TelemetryAggregator(List.copyOf(tasks));
    TelemetryTask.checkAll(aggregator.tasks);
    PeerHandle handle = peer.runtime().handle();
    if (handle.dataFolder().isEmpty()) {
      throw new KaikuException.Misconfigured(
          DataDirectoryFormat.SETTING,
          "an aggregator must remember what it has released, but this peer has no data directory",
          "give it one");
    }
    boolean leads = tasks.stream().anyMatch(task -> task.leader().peer().equals(peer.id()));
    if (leads && peer.runtime().trust().isPresent()) {
      throw new KaikuException.Misconfigured(
          "kaiku.node.access",
          "reports come from anonymous peers, which a network with tickets or certificates refuses",
          "start the leader with --open (open() of the builder) or a network key, and no ticket");
    }
    try {
      aggregator.startRoles(handle);
    } catch (RuntimeException e) {
      aggregator.close();
      throw e;
    }
    if (leads) {
      peer.overlay().stop();
    }
    return aggregator;
  }

  private void startRoles(PeerHandle peer) {
    List<AggregatorKeys> leading = new ArrayList<>();
    List<AggregatorKeys> helping = new ArrayList<>();
    for (TelemetryTask task : tasks) {
      try {
        var keys = new AggregatorKeys(task.config(), peer.self().identity());
        (keys.isLeader() ? leading : helping).add(keys);
      } catch (MalformedException e) {
        throw new KaikuException.Misconfigured(
            "keyFile",
            "cannot aggregate the telemetry task " + task + ": " + e.getMessage(),
            "use the key of one of its aggregators, and an unchanged copy of the task",
            e);
      }
    }
    if (!leading.isEmpty()) {
      roles.add(RunningRole.leader(peer, leading, state -> led.put(state.task().id(), state)));
    }
    if (!helping.isEmpty()) {
      roles.add(RunningRole.helper(peer, helping));
    }
  }

  /** Returns the tasks that it was started with. */
  public List<TelemetryTask> tasks() {
    return tasks;
  }

  /** Returns whether this peer is the leader of a task. */
  public boolean leads(TelemetryTask task) {
    return stateOf(task).isPresent();
  }

  /**
   * Returns the results of the last 400 periods that had reports, newest first. It is empty unless
   * this peer leads the task.
   */
  public List<TelemetryResult> results(TelemetryTask task) {
    return stateOf(task).stream()
        .flatMap(state -> state.results().stream())
        .map(result -> new TelemetryResult(task, result))
        .toList();
  }

  /** Returns the number of reports that the leader holds for periods without a result yet. */
  public long pendingReports(TelemetryTask task) {
    return stateOf(task).map(LeaderState::pendingReports).orElse(0L);
  }

  /** Returns the last failure that has delayed the leader's next result, if there is one. */
  public Optional<String> problem(TelemetryTask task) {
    return stateOf(task).map(LeaderState::problem).filter(problem -> !problem.isEmpty());
  }

  private Optional<LeaderState> stateOf(TelemetryTask task) {
    return Optional.ofNullable(led.get(task.config().id()));
  }

  /** Stops aggregating, and blocks until the state is released. Idempotent. */
  @Override
  public void close() {
    roles.forEach(RunningRole::close);
  }
}
