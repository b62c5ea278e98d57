package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;

/**
 * The peers of releases before 1.2 that have recently used an ordered topic. Their consumers would
 * take the events of other sites for local ones, and their publishers cannot choose a site.
 */
final class PreSiteClients {
  private static final long MEMORY_MS = 600_000;
  private static final int MAX_PEERS = 1_024;

  /** How long after its first request the data centre of a peer may still be unknown. */
  private static final long GREETING_MS = 2_000;

  /** A peer that has been silent for longer may have connected again. */
  private static final long PAUSE_MS = 5_000;

  private final SequencedMap<PeerId, Seen> peers = new LinkedHashMap<>();

  private record Seen(long firstMs, long lastMs) {}

  void onDescribe(PeerId from, Describe request, long nowMs) {
    Seen seen = peers.remove(from);
    if (!request.knowsSites()) {
      peers.put(
          from,
          new Seen(seen == null || nowMs - seen.lastMs > PAUSE_MS ? nowMs : seen.firstMs, nowMs));
    }
    if (peers.size() > MAX_PEERS) {
      peers.pollFirstEntry();
    }
  }

  /** Returns whether a peer has been connected for long enough to have named its data centre. */
  boolean hasGreeted(PeerId peer, long nowMs) {
    Seen seen = peers.get(peer);
    return seen != null && nowMs - seen.firstMs >= GREETING_MS;
  }

  List<PeerId> recent(long nowMs) {
    peers.values().removeIf(seen -> nowMs - seen.lastMs > MEMORY_MS);
    return List.copyOf(peers.keySet());
  }
}
