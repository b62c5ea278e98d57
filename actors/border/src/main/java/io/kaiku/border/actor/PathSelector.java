package io.kaiku.border.actor;

import io.kaiku.border.core.BurstDetector;
import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.RouteTable;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.resume.CarrierSelector;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Keeps one circuit on the best path that works. */
final class PathSelector implements CarrierSelector {
  private final PathOpener opener;
  private final Supplier<RouteTable> table;
  private final LongSupplier clock;
  private final BooleanSupplier isStopping;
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

  /** The carrier that {@link #bursts} describes. */
  private @Nullable Substream watched;

  private BurstDetector bursts = new BurstDetector(0, 0);
  private String failure = "";

  PathSelector(
      PathOpener opener,
      Supplier<RouteTable> table,
      LongSupplier clock,
      BooleanSupplier isStopping,
      PeerId remote,
      Direction direction,
      Client client) {
    this.opener = opener;
    this.table = table;
    this.clock = clock;
    this.isStopping = isStopping;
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
    if (!current.equals(watched)) {
      watched = current;
      bursts = new BurstDetector(client.transferredBytes(), clock.getAsLong());
    }
    bursts.sample(client.transferredBytes(), clock.getAsLong());
    List<CircuitPath> better =
        pathsBeside(current).stream().filter(path -> isBetter(path, current)).toList();
    if (!better.isEmpty() && !isOpening) {
      open(() -> pathsBeside(current).stream().filter(better::contains).toList(), false);
    }
  }

  @Override
  public boolean isBetter(Substream candidate, Substream current) {
    return isBetter(((PathStream) candidate).path(), current);
  }

  private boolean isBetter(CircuitPath path, Substream current) {
    int order = CircuitPath.PREFERENCE.compare(path, ((PathStream) current).path());
    return order < 0 || (order == 0 && bursts.isAfterBurst());
  }

  @Override
  public String failure() {
    return failure;
  }

  private List<CircuitPath> pathsBeside(Substream carrier) {
    return table.get().pathsTo(remote, ((PathStream) carrier).remoteSite());
  }

  private void open(Supplier<List<CircuitPath>> paths, boolean areAll) {
    isOpening = true;
    var unused =
        opener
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
    } else if (triedAll && isStopping.getAsBoolean()) {
      client.abandon(new End(End.By.US, ErrorCode.SHUTDOWN, "the peer is stopping"));
    } else if (lost != null) {
      replace(lost);
    }
  }
}
