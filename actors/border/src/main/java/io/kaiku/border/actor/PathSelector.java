package io.kaiku.border.actor;

import io.kaiku.border.core.BurstDetector;
import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.DedicationBackoff;
import io.kaiku.border.core.PathUse;
import io.kaiku.border.core.RouteTable;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Tools;
import io.kaiku.resume.CarrierSelector;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Keeps one circuit on the best path that works, and on a dedicated one while it is busy. */
final class PathSelector implements CarrierSelector {
  /**
   * What the selectors of one peer share.
   *
   * @param isStopping whether a circuit without a path ends at once, instead of delaying the stop
   */
  record Environment(
      PathOpener opener,
      DedicatedHops hops,
      DedicationBackoff backoff,
      Supplier<RouteTable> table,
      Tools tools,
      BooleanSupplier isStopping,
      long linkTimeoutMs) {}

  private final Environment environment;

  private final PeerId remote;
  private final Direction direction;
  private final Client client;
  private boolean isOpening;

  /** The carrier whose replacement the accepting side has left to the dialing side once. */
  private @Nullable Substream yielded;

  /**
   * A carrier whose replacement was requested during a search, and must not wait for a back-off.
   */
  private @Nullable Substream deferred;

  /** The carrier that {@link #bursts} and {@link #use} describe. */
  private @Nullable Substream watched;

  private BurstDetector bursts = new BurstDetector(0, 0);
  private PathUse use = new PathUse(false, 0, 0, 0);
  private long watchedSinceMs;
  private String failure = "";

  PathSelector(Environment environment, PeerId remote, Direction direction, Client client) {
    this.environment = environment;
    this.remote = remote;
    this.direction = direction;
    this.client = client;
  }

  /** Both sides try, because only a refusal shows that the other one is gone. */
  @Override
  public void replace(Substream lost) {
    if (direction == Direction.INBOUND && !lost.equals(yielded)) {
      yielded = lost;
    } else if (isOpening) {
      deferred = lost;
    } else {
      open(() -> pathsBeside(lost), true);
    }
  }

  @Override
  public void improve(Substream current) {
    watch((PathStream) current);
    bursts.sample(client.transferredBytes(), nowMs());
    List<CircuitPath> better =
        pathsBeside(current).stream().filter(path -> isBetter(path, current)).toList();
    if (!better.isEmpty() && !isOpening) {
      open(() -> pathsBeside(current).stream().filter(better::contains).toList(), false);
    }
  }

  /**
   * Moves a busy circuit to a dedicated path, and back. A silent path is left only for one that
   * responds, because the remote peer may only be paused.
   */
  @Override
  public boolean tick(Substream current) {
    var carrier = (PathStream) current;
    watch(carrier);
    use.tick(
        client.transferredBytes(), client.receivedFrames(), client.acknowledgements(), nowMs());
    if (use.needsProbe()) {
      client.requestAck();
    }
    if (use.wish() == PathUse.Wish.SHARE) {
      improve(current);
    } else if (use.wish() == PathUse.Wish.DEDICATE) {
      dedicate(carrier.path());
    } else if (carrier.isDedicated() && nowMs() - watchedSinceMs >= DedicationBackoff.PROVEN_MS) {
      environment.backoff.onProven(remote);
    }
    return carrier.isDedicated();
  }

  private void watch(PathStream current) {
    if (!current.equals(watched)) {
      watched = current;
      watchedSinceMs = nowMs();
      bursts = new BurstDetector(client.transferredBytes(), watchedSinceMs);
      use =
          new PathUse(
              current.isDedicated(),
              environment.linkTimeoutMs,
              client.transferredBytes(),
              watchedSinceMs);
    }
  }

  /** Does not count as a search, so that it cannot delay the replacement of a lost path. */
  private void dedicate(CircuitPath path) {
    if (environment.hops.isFull() || !environment.backoff.tryStart(remote, nowMs())) {
      return;
    }
    Tools tools = environment.tools;
    var unused =
        environment
            .opener
            .openDedicated(path)
            .whenComplete(
                (stream, cause) -> {
                  if (stream != null) {
                    tools.counters().count("circuit.dedicated");
                    client.execute(() -> client.onOpened(stream));
                    var unusedTimer =
                        tools
                            .alarms()
                            .in(
                                environment.linkTimeoutMs,
                                () -> client.execute(() -> resetUnlessUsed(stream)));
                  } else {
                    tools.counters().count("circuit.not_dedicated");
                    tools
                        .log()
                        .note(
                            "circuit.not_dedicated",
                            remote,
                            () ->
                                "a busy circuit stays on the shared links: "
                                    + Causes.describe(cause));
                  }
                });
  }

  /** A socket can fall silent during the move, of which its control stream shows nothing. */
  private void resetUnlessUsed(PathStream dedicated) {
    if (!dedicated.equals(watched)) {
      dedicated.reset(ErrorCode.NO_ERROR);
    }
  }

  @Override
  public boolean isBetter(Substream candidate, Substream current) {
    var next = (PathStream) candidate;
    var carrier = (PathStream) current;
    return next.isDedicated()
        ? !carrier.isDedicated() && next.path().equals(carrier.path())
        : isBetter(next.path(), current);
  }

  private boolean isBetter(CircuitPath path, Substream current) {
    var carrier = (PathStream) current;
    int order = CircuitPath.PREFERENCE.compare(path, carrier.path());
    return order < 0
        || (carrier.isDedicated()
            ? use.wish() == PathUse.Wish.SHARE
            : order == 0 && bursts.isAfterBurst());
  }

  private long nowMs() {
    return environment.tools.clock().nowMs();
  }

  @Override
  public String failure() {
    return failure;
  }

  private List<CircuitPath> pathsBeside(Substream carrier) {
    return environment.table.get().pathsTo(remote, ((PathStream) carrier).remoteSite());
  }

  private void open(Supplier<List<CircuitPath>> paths, boolean areAll) {
    isOpening = true;
    var unused =
        environment
            .opener
            .open(paths)
            .whenComplete((stream, cause) -> client.execute(() -> onOpened(stream, cause, areAll)));
  }

  private void onOpened(@Nullable PathStream stream, @Nullable Throwable cause, boolean triedAll) {
    isOpening = false;
    Substream lost = deferred;
    deferred = null;
    failure = cause == null ? "" : Causes.describe(cause);
    if (stream != null) {
      client.onOpened(stream);
    } else if (triedAll && PathOpener.RefusedException.isGone(cause)) {
      client.abandon(
          new End(End.By.NETWORK, ErrorCode.NO_ERROR, "the remote peer has disconnected"));
    } else if (triedAll && environment.isStopping.getAsBoolean()) {
      client.abandon(new End(End.By.US, ErrorCode.SHUTDOWN, "the peer is stopping"));
    } else if (lost != null) {
      replace(lost);
    }
  }
}
