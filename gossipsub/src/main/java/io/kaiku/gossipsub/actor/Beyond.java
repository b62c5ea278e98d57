package io.kaiku.gossipsub.actor;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.AnchoredClock;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The data centres that our messages reach only through others, and whose word a publish waits for:
 * those that have answered in its topic before, and at first those to which we have no connection.
 * Only in the actor of the router.
 */
final class Beyond {
  /** After so long without an answer a data centre is not waited for, until it answers again. */
  private static final long PATIENCE_MS = 1_000;

  /** Peers choose their labels; further ones are neither waited for nor named. */
  private static final int MAX_DATA_CENTRES = 32;

  private static final int MAX_TOPICS = 10_000;
  private static final long ANSWERED = Long.MAX_VALUE;

  /** The other data centres of the network, and whether there is a connection to each. */
  volatile Supplier<Map<String, Boolean>> known = Map::of;

  private final AnchoredClock clock;

  /** By topic and data centre: since when an answer is due. */
  private final LinkedHashMap<String, Map<String, Long>> due = new LinkedHashMap<>();

  private Map<String, Boolean> connected = Map.of();
  private long lookedMs;

  Beyond(AnchoredClock clock) {
    this.clock = clock;
  }

  /** Those to wait for after a message was handed to these peers. */
  Set<String> expected(String topic, List<PeerId> peers, Function<PeerId, String> dataCentreOf) {
    long nowMs = clock.nowMs();
    if (nowMs - lookedMs >= PATIENCE_MS / 10) {
      lookedMs = nowMs;
      connected =
          known.get().entrySet().stream()
              .limit(MAX_DATA_CENTRES)
              .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    }
    if (connected.isEmpty()) {
      return Set.of();
    }
    Set<String> others = new HashSet<>(connected.keySet());
    peers.forEach(peer -> others.remove(dataCentreOf.apply(peer)));
    Map<String, Long> since = of(topic);
    others.removeIf(
        other -> {
          boolean doubtful = connected.getOrDefault(other, true) && !since.containsKey(other);
          return doubtful || nowMs - since.merge(other, nowMs, Math::min) >= PATIENCE_MS;
        });
    return others;
  }

  /** A data centre has answered; whether it is one that the network is known to have. */
  boolean reached(String topic, String dataCentre) {
    if (connected.containsKey(dataCentre)) {
      of(topic).put(dataCentre, ANSWERED);
    }
    return connected.containsKey(dataCentre);
  }

  private Map<String, Long> of(String topic) {
    if (due.size() > MAX_TOPICS) {
      due.pollFirstEntry();
    }
    Map<String, Long> since = due.computeIfAbsent(topic, first -> new HashMap<>(2));
    since.keySet().retainAll(connected.keySet());
    return since;
  }
}
