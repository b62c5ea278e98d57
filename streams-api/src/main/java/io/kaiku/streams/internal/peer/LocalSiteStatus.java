package io.kaiku.streams.internal.peer;

import io.kaiku.border.core.BorderStatus;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.overlay.core.SiteStatus;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Describes how this peer reaches other data centres, in status reports and in gauges. */
final class LocalSiteStatus implements AutoCloseable {
  /** The number of tag values that a gauge can have. */
  private static final int MAX_DATA_CENTRES = 32;

  private final PeerHandle peer;
  private final PeerProtocols protocols;
  private final LinkGauges linksUp;
  private final LinkGauges linksDown;
  private final Runnable removeUnreachable;
  private final Runnable removeCircuits;

  LocalSiteStatus(PeerHandle peer, PeerProtocols protocols) {
    this.peer = peer;
    this.protocols = protocols;
    String self = Metrics.peerTag(peer.id());
    this.linksUp = new LinkGauges(self, true);
    this.linksDown = new LinkGauges(self, false);
    this.removeUnreachable =
        Metrics.gauge(
            MetricNames.DATA_CENTRES_UNREACHABLE,
            Map.of("peer", self),
            () -> protocols.peerExchange().unreachableDataCentres().size());
    this.removeCircuits =
        Metrics.gauge(MetricNames.BORDER_CIRCUITS, Map.of("peer", self), this::sampleBorder);
  }

  /** Returns the status for a report of the overlay monitor. */
  SiteStatus report() {
    BorderStatus border = protocols.border().status();
    return new SiteStatus(
        border.isBorder(),
        border.circuits(),
        linksOf(border).stream().map(this::describe).toList(),
        border.paths().stream().map(path -> new SiteStatus.Path(path.site(), path.via())).toList(),
        protocols.peerExchange().unreachableDataCentres());
  }

  private static List<BorderStatus.Link> linksOf(BorderStatus border) {
    return border.isBorder() ? border.links() : List.of();
  }

  /** Describes a link, and pings it, because round-trip times are measured only on demand. */
  private SiteStatus.BorderLink describe(BorderStatus.Link link) {
    long bytes = 0;
    long rttNanos = -1;
    for (Connection connection : peer.swarm().connections(link.border())) {
      if (!connection.relayed()) {
        var unused = connection.ping();
        Connection.Stats stats = connection.stats();
        bytes += stats.bytesIn() + stats.bytesOut();
        rttNanos = Math.max(rttNanos, stats.rttNanos());
      }
    }
    Double rttMs = rttNanos < 0 ? null : Math.round(rttNanos / 1e3) / 1e3;
    return new SiteStatus.BorderLink(
        link.border().toString(), link.site(), link.isUp(), rttMs, bytes);
  }

  /** Updates the gauges of the links, and returns the number of circuits. Called once a second. */
  private long sampleBorder() {
    BorderStatus border = protocols.border().status();
    linksUp.update(linksOf(border));
    linksDown.update(linksOf(border));
    return border.circuits();
  }

  @Override
  public void close() {
    removeUnreachable.run();
    removeCircuits.run();
    linksUp.gauges.accept(Map.of());
    linksDown.gauges.accept(Map.of());
  }

  /** The number of links in one state, for each data centre to which there has been a link. */
  private static final class LinkGauges {
    final Consumer<Map<String, Double>> gauges;
    private final boolean isUp;
    private final Map<String, Double> counts = new HashMap<>();

    LinkGauges(String self, boolean isUp) {
      this.isUp = isUp;
      var tags = Map.of("peer", self, "state", isUp ? "up" : "down");
      this.gauges = Metrics.gauges(MetricNames.BORDER_LINKS, tags, DataCentreMetrics.TAG);
    }

    void update(List<BorderStatus.Link> links) {
      counts.replaceAll((dataCentre, count) -> 0.0);
      for (BorderStatus.Link link : links) {
        if (counts.size() < MAX_DATA_CENTRES || counts.containsKey(link.site())) {
          counts.merge(link.site(), link.isUp() == isUp ? 1.0 : 0.0, Double::sum);
        }
      }
      gauges.accept(counts);
    }
  }
}
