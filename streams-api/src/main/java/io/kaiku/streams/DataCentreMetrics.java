package io.kaiku.streams;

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
 * Shows in metrics to which data centres there are connections, how far they are, and the bytes to
 * and from each.
 */
final class DataCentreMetrics implements AutoCloseable {
  /** Not {@code data_centre}: that is what Prometheus calls ours. */
  private static final String TAG = "remote_data_centre";

  private final PeerHandle peer;
  private final DataCentreResolver labels;
  private final Map<Connection, Link> links = new HashMap<>();
  private final Consumer<Map<String, Double>> roundTrips;
  private final Counters in;
  private final Counters out;
  private final Runnable number;

  DataCentreMetrics(PeerHandle peer, DataCentreResolver labels) {
    this.peer = peer;
    this.labels = labels;
    String self = Metrics.peerTag(peer.id());
    Map<String, String> tags = Map.of("peer", self);
    this.roundTrips = Metrics.gaugesOfSeconds(MetricNames.ROUND_TRIP, tags, TAG);
    this.in = traffic(self, "in");
    this.out = traffic(self, "out");
    this.number = Metrics.gauge(MetricNames.DATA_CENTRES, tags, this::look);
  }

  private static Counters traffic(String self, String direction) {
    Map<String, String> tags = Map.of("peer", self, "direction", direction);
    return Metrics.bytesBy(TAG, MetricNames.DATA_CENTRE_TRAFFIC, tags);
  }

  /** Takes the figures of all connections, each second. */
  private long look() {
    Map<String, Double> shortest = new TreeMap<>();
    for (PeerState other : peer.swarm().peers()) {
      String dataCentre = labels.of(other.peer());
      for (Connection way : dataCentre.isEmpty() ? List.<Connection>of() : other.connections()) {
        links.computeIfAbsent(way, unused -> new Link(dataCentre));
        long nanos = way.stats().rttNanos();
        if (nanos >= 0) {
          shortest.merge(dataCentre, nanos / 1e9, Math::min);
        }
      }
    }
    links.entrySet().removeIf(link -> link.getValue().ended(link.getKey()));
    roundTrips.accept(shortest);
    return shortest.size();
  }

  @Override
  public void close() {
    number.run();
    roundTrips.accept(Map.of());
    in.remove();
    out.remove();
  }

  /** A connection to a data centre, and how many of its bytes are counted. */
  private final class Link {
    private final String dataCentre;
    private long bytesIn;
    private long bytesOut;

    Link(String dataCentre) {
      this.dataCentre = dataCentre;
    }

    /** Counts what is new, and says whether that was the last. */
    boolean ended(Connection way) {
      boolean ended = way.isClosed();
      Connection.Stats now = way.stats();
      in.count(dataCentre, now.bytesIn() - bytesIn);
      out.count(dataCentre, now.bytesOut() - bytesOut);
      bytesIn = now.bytesIn();
      bytesOut = now.bytesOut();
      return ended;
    }
  }
}
