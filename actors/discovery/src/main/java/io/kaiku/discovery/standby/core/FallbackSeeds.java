package io.kaiku.discovery.standby.core;

import io.kaiku.discovery.standby.core.SelfHealing.Event;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.List;

/**
 * The standbys that have most recently offered to be seeds. Unlike their adverts, they are
 * remembered while the local peer is offline, and across restarts.
 */
final class FallbackSeeds {
  static final int MAX_SEEDS = 16;

  /** How long a standby is remembered after its last advert, while the local peer is online. */
  static final long TTL_MS = 24 * 3_600_000;

  /** The latest adverts, the oldest first. */
  private final LinkedHashMap<PeerId, StandbyRoster.Entry> seeds = new LinkedHashMap<>();

  /** Adds the advert of an earlier run. */
  void restore(StandbyRoster.Entry entry) {
    seeds.putLast(entry.peer(), entry);
  }

  /** Applies a new advert for the seed role. */
  void update(StandbyRoster.Entry entry, Outbox<?, ?, Event> out) {
    if (entry.advert().state() == RoleState.UNAVAILABLE) {
      remove(entry.peer(), out);
      return;
    }
    seeds.putLast(entry.peer(), entry);
    out.emit(new Event.SeedStored(entry.peer(), entry.envelope()));
    if (seeds.size() > MAX_SEEDS) {
      remove(seeds.firstEntry().getKey(), out);
    }
  }

  void expire(long nowMs, Outbox<?, ?, Event> out) {
    newestFirst().stream()
        .filter(entry -> nowMs - entry.issuedMs() >= TTL_MS)
        .forEach(entry -> remove(entry.peer(), out));
  }

  List<StandbyRoster.Entry> newestFirst() {
    return List.copyOf(seeds.reversed().values());
  }

  boolean isEmpty() {
    return seeds.isEmpty();
  }

  private void remove(PeerId peer, Outbox<?, ?, Event> out) {
    if (seeds.remove(peer) != null) {
      out.emit(new Event.SeedRemoved(peer));
    }
  }
}
