package io.kaiku.node.resume;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the connection for the next carrier of one substream, and opens it. Confined to that
 * substream's executor.
 */
final class ConnectionSelector {
  /**
   * The best connection is the greatest. Among equals, the newest is the least likely to be dead.
   */
  private static final Comparator<Connection> PREFERENCE =
      Comparator.comparingInt(ConnectionSelector::rank).thenComparingLong(Connection::id);

  private final CarrierNetwork network;
  private final PeerId owner;
  private final Direction direction;
  private final Executor executor;
  private final Consumer<Substream> onOpened;
  private final Set<Long> opening = new HashSet<>();

  /** The connection on which a carrier has last failed before it was confirmed, or null. */
  private @Nullable Connection avoided;

  private String failure = "";

  ConnectionSelector(
      CarrierNetwork network,
      PeerId owner,
      Direction direction,
      Executor executor,
      Consumer<Substream> onOpened) {
    this.network = network;
    this.owner = owner;
    this.direction = direction;
    this.executor = executor;
    this.onOpened = onOpened;
  }

  static Optional<Connection> best(List<Connection> connections) {
    return connections.stream().max(PREFERENCE);
  }

  static boolean isBetter(Connection candidate, Connection current) {
    return rank(candidate) > rank(current);
  }

  private static int rank(Connection connection) {
    return connection.limited() ? 0 : connection.relayed() ? 1 : 2;
  }

  /** Prefers other connections from now on, because a carrier on this one was refused. */
  void avoid(Connection connection) {
    avoided = connection;
  }

  /** Returns why the last attempt has failed, or an empty string. */
  String failure() {
    return failure;
  }

  /** Opens a carrier in place of one that was lost on a connection, and connects if necessary. */
  void replace(Connection lost) {
    Optional<Connection> unlimited =
        network.connections(owner).stream()
            .filter(Predicate.not(Connection::limited))
            .max(
                Comparator.<Connection, Boolean>comparing(each -> !each.equals(avoided))
                    .thenComparing(PREFERENCE));
    if (unlimited.isPresent()) {
      open(unlimited.get());
    } else {
      var unused =
          network
              .connect(owner, direction)
              .whenComplete((done, cause) -> executor.execute(() -> onConnected(lost, cause)));
    }
  }

  /** Opens a carrier on a connection that is better than the current one, if there is one. */
  void improve(Connection current) {
    best(network.connections(owner))
        .filter(best -> isBetter(best, current) && !best.equals(avoided))
        .ifPresent(this::open);
  }

  private void onConnected(Connection lost, @Nullable Throwable cause) {

    Connection best = best(network.connections(owner)).orElse(null);
    if (best == null) {
      failure = cause == null ? failure : messageOf(cause);
    } else if (best.limited() && lost.limited() && best.id() != lost.id()) {
      // A chain of circuits would evade the limit that the relay's operator has set.
      failure = "its limited circuit has ended, and there is no direct connection";
    } else {
      open(best);
    }
  }

  private void open(Connection connection) {
    if (opening.add(connection.id())) {
      var unused =
          network
              .open(connection)
              .whenComplete(
                  (carrier, cause) ->
                      executor.execute(
                          () -> {
                            opening.remove(connection.id());
                            failure = cause == null ? "" : messageOf(cause);
                            if (cause == null) {
                              onOpened.accept(carrier);
                            } else {
                              avoid(connection);
                            }
                          }));
    }
  }

  private static String messageOf(Throwable cause) {
    return Causes.describe(cause);
  }
}
