package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.PeerState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Exports metrics about remote data centres: how many are connected, the lowest round-trip time to
 * each, and the bytes exchanged with each.
 */
final class DataCentreMetrics implements AutoCloseable {
  /**
   * The name of the tag for the remote data centre. It is not {@code data_centre}, because in
   * Prometheus that label holds the local data centre.
   */
  static final String TAG = "remote_data_centre";

  private final PeerHandle peer;
  private final DataCentreResolver resolver;
  private final Map<Connection, ConnectionTraffic> connections = new HashMap<>();
  private final Consumer<Map<String, Double>> roundTrips;
  private final Counters in;
  private final Counters out;
  private final Runnable removeGauge;

  DataCentreMetrics(PeerHandle peer, DataCentreResolver resolver) {
    this.peer = peer;
    this.resolver = resolver;
    String self = Metrics.peerTag(peer.id());
    Map<String, String> tags = Map.of("peer", self);
    this.roundTrips = Metrics.gaugesOfSeconds(MetricNames.ROUND_TRIP, tags, TAG);
    this.in = traffic(self, "in");
    this.out = traffic(self, "out");
    this.removeGauge = Metrics.gauge(MetricNames.DATA_CENTRES, tags, this::sample);
  }

  private static Counters traffic(String self, String direction) {
    Map<String, String> tags = Map.of("peer", self, "direction", direction);
    return Metrics.bytesBy(TAG, MetricNames.DATA_CENTRE_TRAFFIC, tags);
  }

  /**
   * Samples all connections, and returns the number of data centres with a measured round-trip
   * time. Called once a second.
   */
  private long sample() {
    Map<String, Double> minRtt = new TreeMap<>();
    for (PeerState state : peer.swarm().peers()) {
      String dataCentre = resolver.of(state.peer());
      for (Connection connection :
          dataCentre.isEmpty() ? List.<Connection>of() : state.connections()) {
        connections.computeIfAbsent(connection, unused -> new ConnectionTraffic(dataCentre));
        long nanos = connection.stats().rttNanos();
        if (nanos >= 0) {
          minRtt.merge(dataCentre, nanos / 1e9, Math::min);
        }
      }
    }
    connections.entrySet().removeIf(entry -> entry.getValue().update(entry.getKey()));
    roundTrips.accept(minRtt);
    return minRtt.size();
  }

  @Override
  public void close() {
    removeGauge.run();
    roundTrips.accept(Map.of());
    in.remove();
    out.remove();
  }

  /** The bytes of one connection that were already counted. */
  private final class ConnectionTraffic {
    private final String dataCentre;
    private long bytesIn;
    private long bytesOut;

    ConnectionTraffic(String dataCentre) {
      this.dataCentre = dataCentre;
    }

    /** Counts the bytes since the last call, and returns whether the connection is closed. */
    boolean update(Connection connection) {
      boolean closed = connection.isClosed();
      Connection.Stats stats = connection.stats();
      in.count(dataCentre, stats.bytesIn() - bytesIn);
      out.count(dataCentre, stats.bytesOut() - bytesOut);
      bytesIn = stats.bytesIn();
      bytesOut = stats.bytesOut();
      return closed;
    }
  }
}
