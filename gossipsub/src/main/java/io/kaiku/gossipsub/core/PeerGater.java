package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import java.util.LinkedHashMap;
import java.util.Objects;

/**
 * Random early drop for the validation queue (gossipsub, "Random Early Drop"). While the queue
 * overflows, a message is admitted with a probability given by the recent share of valid messages
 * from its IP address.
 *
 * <p>Departs from the spec: duplicates are not counted, because they take no room in the queue, and
 * peers at allow-listed addresses are tracked individually.
 */
final class PeerGater {
  private static final double THRESHOLD = 0.33;
  private static final long QUIET_MS = 60_000;
  private static final double REJECT_WEIGHT = 16;
  private static final int MAX_SOURCES = 4_096;

  /**
   * The decay factor per heartbeat that reduces a counter to 1 % after 120 heartbeats. The next
   * constant does so after 3,600 heartbeats.
   */
  private static final double DECAY = 0.9624;

  private static final double SOURCE_DECAY = 0.9987;

  private final RouterContext context;

  /** The sources that have sent a message that was not accepted. */
  private final LinkedHashMap<Object, Source> sources = new LinkedHashMap<>();

  private double onValidated;
  private double dropped;
  private long lastDropMs;

  private static final class Source {
    double good;
    double bad;
  }

  PeerGater(RouterContext context) {
    this.context = context;
  }

  boolean accepts(Neighbour peer) {
    boolean overloaded = dropped > THRESHOLD * onValidated && context.nowMs - lastDropMs < QUIET_MS;
    Source source = overloaded && !peer.direct ? sources.get(keyOf(peer)) : null;
    return source == null
        || context.random.nextDouble() < (1 + source.good) / (1 + source.good + source.bad);
  }

  void onQueueFull() {
    dropped++;
    lastDropMs = context.nowMs;
  }

  void onValidated(Neighbour peer, ValidationResult result) {
    onValidated++;
    Source known = sources.get(keyOf(peer));
    if (result != ValidationResult.ACCEPT) {
      sources.computeIfAbsent(keyOf(peer), unused -> new Source()).bad +=
          result == ValidationResult.IGNORE ? 1 : REJECT_WEIGHT;
      if (sources.size() > MAX_SOURCES) {
        sources.pollFirstEntry();
      }
    } else if (known != null) {
      known.good++;
    }
  }

  void heartbeat() {
    onValidated *= DECAY;
    dropped *= DECAY;
    for (Source source : sources.values()) {
      source.good *= SOURCE_DECAY;
      source.bad *= SOURCE_DECAY;
    }
    sources.values().removeIf(source -> source.bad < 0.01);
  }

  private static Object keyOf(Neighbour peer) {
    return Objects.requireNonNullElse(peer.stats.address, peer.id);
  }
}
