package io.kaiku.lab.bench.cluster;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import java.util.Map;
import kamon.Kamon;
import kamon.metric.Instrument;
import kamon.tag.TagSet;

/** A kind of control traffic, and the counters in {@link MetricNames#EVENTS} that record it. */
public enum Purpose {
  PEER_EXCHANGE("peerExchange", "peer exchange", Map.of("peers", "requests")),
  DIRECTORY("directory", "service directory", Map.of("service_directory", "requests")),
  MESH("mesh", "subscriptions and mesh", Map.of("gossipsub", "mesh")),
  GOSSIP("gossip", "gossip", Map.of("gossipsub", "gossip")),
  HEADS("heads", "heads", Map.of("gossipsub", "heads")),
  OVERLAY("overlay", "overlay monitor", Map.of("gossipsub", "overlay", "overlay", "requests"));

  private final String key;
  private final String label;

  /** The prefix of the counters' names, by module. */
  @SuppressWarnings("ImmutableEnumChecker") // Map.of is immutable.
  private final Map<String, String> counters;

  Purpose(String key, String label, Map<String, String> counters) {
    this.key = key;
    this.label = label;
    this.counters = counters;
  }

  /** Returns the name in JSON. */
  public String key() {
    return key;
  }

  /** Returns the name in tables. */
  public String label() {
    return label;
  }

  /** Returns the number of messages that a peer of this process has sent so far. */
  long messages(PeerId peer) {
    return total(peer, ".sent");
  }

  /** Returns the size of those messages. */
  long bytes(PeerId peer) {
    return total(peer, ".sent_bytes");
  }

  private long total(PeerId peer, String suffix) {
    return counters.entrySet().stream()
        .mapToLong(counter -> read(peer, counter.getKey(), counter.getValue() + suffix))
        .sum();
  }

  private static long read(PeerId peer, String module, String event) {
    TagSet tags =
        TagSet.of("peer", Metrics.peerTag(peer)).withTag("module", module).withTag("event", event);
    var counter = (Instrument.Snapshotting<?>) Kamon.counter(MetricNames.EVENTS).withTags(tags);
    return (Long) counter.snapshot(false);
  }
}
