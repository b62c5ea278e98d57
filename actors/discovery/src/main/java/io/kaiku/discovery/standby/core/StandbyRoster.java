package io.kaiku.discovery.standby.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The latest adverts of a network's standbys. All peers keep the same few for each role and state,
 * and forward only what they keep, so the traffic does not grow with the number of standbys.
 */
public final class StandbyRoster {
  /** The number of adverts that are kept for each role and state. */
  static final int MAX_PER_STATE = 8;

  /** The lifetime of an advert. */
  static final long TTL_MS = 15 * 60_000;

  /** The interval at which a standby issues its adverts again. */
  static final long REFRESH_MS = TTL_MS / 3;

  private static final int MAX_TOMBSTONES = 1_024;

  /** The order in which standbys take over: the lowest PeerId first. */
  private static final Comparator<Entry> BY_RANK = Comparator.comparing(Entry::peer);

  /** The order for acting standbys, in which those that have died cannot crowd out the living. */
  private static final Comparator<Entry> NEWEST_FIRST =
      Comparator.comparingLong(Entry::issuedMs).reversed().thenComparing(BY_RANK);

  /**
   * A verified advert.
   *
   * @param issuedMs when it was issued, on the local clock
   */
  public record Entry(Advert advert, Bytes envelope, long issuedMs) {
    PeerId peer() {
      return advert.peer();
    }

    Key key() {
      return new Key(advert.peer(), advert.role());
    }
  }

  record Key(PeerId peer, StandbyRole role) {}

  private record Group(StandbyRole role, RoleState state) {}

  private record Tombstone(long seq, long issuedMs) {}

  private final long candidacyTtlMs;
  private final Map<Key, Entry> entries = new LinkedHashMap<>();

  /** The results of {@link #inState}, which every tick needs, since the last change. */
  private final Map<Group, List<Entry>> groups = new HashMap<>();

  /** Removed adverts, so that a copy that is still in transit is not accepted again. */
  private final LinkedHashMap<Key, Tombstone> tombstones = new LinkedHashMap<>();

  /** Creates an empty roster, in which a candidacy lapses after the given time. */
  StandbyRoster(long candidacyTtlMs) {
    this.candidacyTtlMs = candidacyTtlMs;
  }

  /**
   * Adds an advert, and returns whether it must be forwarded. An advert that replaces another is
   * forwarded even if it is not kept, because it retracts the other one.
   */
  boolean offer(Entry entry, long nowMs) {
    Key key = entry.key();
    Advert advert = entry.advert;
    Entry previous = entries.get(key);
    Tombstone tombstone = tombstones.get(key);
    if ((previous != null && previous.advert.seq() >= advert.seq())
        || (tombstone != null && tombstone.seq >= advert.seq())
        || isExpired(entry, nowMs)) {
      return false;
    }
    tombstones.remove(key);
    entries.put(key, entry);
    groups.clear();
    List<Entry> rivals = inState(advert.role(), advert.state());
    if (advert.state() == RoleState.UNAVAILABLE || rivals.size() > MAX_PER_STATE) {
      remove(rivals.getLast());
    }
    return previous != null || entries.containsKey(key);
  }

  void expire(long nowMs) {
    entries().stream().filter(entry -> isExpired(entry, nowMs)).forEach(this::remove);
    tombstones.values().removeIf(tombstone -> nowMs - tombstone.issuedMs >= TTL_MS);
  }

  /** Returns the adverts of a role in a state, the preferred one first. */
  List<Entry> inState(StandbyRole role, RoleState state) {
    return groups.computeIfAbsent(
        new Group(role, state),
        absent ->
            entries.values().stream()
                .filter(entry -> entry.advert.role() == role && entry.advert.state() == state)
                .sorted(state.isActing() ? NEWEST_FIRST : BY_RANK)
                .toList());
  }

  List<Entry> entries() {
    return List.copyOf(entries.values());
  }

  boolean isEmpty() {
    return entries.isEmpty();
  }

  boolean contains(PeerId peer, StandbyRole role) {
    return entries.containsKey(new Key(peer, role));
  }

  /** Returns whether exactly this envelope is stored, so that it need not be verified. */
  boolean contains(Bytes envelope) {
    return entries.values().stream().anyMatch(entry -> entry.envelope.equals(envelope));
  }

  private boolean isExpired(Entry entry, long nowMs) {
    long ttlMs = entry.advert.state() == RoleState.CANDIDATE ? candidacyTtlMs : TTL_MS;
    return nowMs - entry.issuedMs >= ttlMs;
  }

  private void remove(Entry entry) {
    entries.remove(entry.key());
    groups.clear();
    tombstones.put(entry.key(), new Tombstone(entry.advert.seq(), entry.issuedMs));
    if (tombstones.size() > MAX_TOMBSTONES) {
      tombstones.pollFirstEntry();
    }
  }
}
