package io.kaiku.resume;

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
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Opens the carriers of one substream on the best connection to its owner. */
final class ConnectionSelector implements CarrierSelector {
  /**
   * The best connection is the greatest. Among equals, the newest is the least likely to be dead.
   */
  private static final Comparator<Connection> PREFERENCE =
      Comparator.comparingInt(ConnectionSelector::rank).thenComparingLong(Connection::id);

  private final CarrierNetwork network;
  private final PeerId owner;
  private final Direction direction;
  private final Client client;
  private final Set<Long> opening = new HashSet<>();

  /** The connection on which a carrier has last failed before it was confirmed, or null. */
  private @Nullable Connection avoided;

  private String failure = "";

  ConnectionSelector(CarrierNetwork network, PeerId owner, Direction direction, Client client) {
    this.network = network;
    this.owner = owner;
    this.direction = direction;
    this.client = client;
  }

  static Optional<Connection> best(List<Connection> connections) {
    return connections.stream().max(PREFERENCE);
  }

  @Override
  public boolean isBetter(Substream candidate, Substream current) {
    return rank(candidate.connection()) > rank(current.connection());
  }

  /** Closing a dead connection can take until its flush has timed out. */
  @Override
  public boolean isDead(Substream carrier) {
    return !network.connections(owner).contains(carrier.connection());
  }

  private static int rank(Connection connection) {
    return connection.limited() ? 0 : connection.relayed() ? 1 : 2;
  }

  /** Prefers other connections from now on, because a carrier on this one was refused. */
  @Override
  public void onRefused(Substream carrier) {
    avoided = carrier.connection();
  }

  @Override
  public String failure() {
    return failure;
  }

  @Override
  public void replace(Substream lost) {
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
              .whenComplete(
                  (done, cause) -> client.execute(() -> onConnected(lost.connection(), cause)));
    }
  }

  @Override
  public void improve(Substream current) {
    best(network.connections(owner))
        .filter(best -> rank(best) > rank(current.connection()) && !best.equals(avoided))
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
                      client.execute(
                          () -> {
                            opening.remove(connection.id());
                            failure = cause == null ? "" : messageOf(cause);
                            if (cause == null) {
                              client.onOpened(carrier);
                            } else {
                              avoided = connection;
                            }
                          }));
    }
  }

  private static String messageOf(Throwable cause) {
    return Causes.describe(cause);
  }
}
