package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import java.util.LinkedHashMap;
import java.util.Objects;

/**
 * While messages are lost for want of room to wait for their verdict, lets in those of each address
 * by lot, with the odds of what it has sent of late (gossipsub/red.md).
 *
 * <p>Departs from the spec: duplicates do not count, for they take no room; and peers at allowed
 * addresses are judged one by one.
 */
final class PeerGater {
  private static final double THRESHOLD = 0.33;
  private static final long QUIET_MS = 60_000;
  private static final double REJECT_WEIGHT = 16;
  private static final int MAX_SOURCES = 4_096;

  /** Each heartbeat: to a hundredth in 120 of them, and in 3,600. */
  private static final double DECAY = 0.9624;

  private static final double SOURCE_DECAY = 0.9987;

  private final RouterContext context;

  /** Those that have sent something bad. */
  private final LinkedHashMap<Object, Source> sources = new LinkedHashMap<>();

  private double onValidated;
  private double lost;
  private long lostMs;

  private static final class Source {
    double good;
    double bad;
  }

  PeerGater(RouterContext context) {
    this.context = context;
  }

  boolean accepts(Neighbour peer) {
    boolean pressed = lost > THRESHOLD * onValidated && context.nowMs - lostMs < QUIET_MS;
    Source source = pressed && !peer.direct ? sources.get(keyOf(peer)) : null;
    return source == null
        || context.random.nextDouble() < (1 + source.good) / (1 + source.good + source.bad);
  }

  /** A message has found no room. */
  void onQueueFull() {
    lost++;
    lostMs = context.nowMs;
  }

  void onValidated(Neighbour peer, ValidationResult verdict) {
    onValidated++;
    Source known = sources.get(keyOf(peer));
    if (verdict != ValidationResult.ACCEPT) {
      sources.computeIfAbsent(keyOf(peer), first -> new Source()).bad +=
          verdict == ValidationResult.IGNORE ? 1 : REJECT_WEIGHT;
      if (sources.size() > MAX_SOURCES) {
        sources.pollFirstEntry();
      }
    } else if (known != null) {
      known.good++;
    }
  }

  void heartbeat() {
    onValidated *= DECAY;
    lost *= DECAY;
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
