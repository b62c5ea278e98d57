package io.kaiku.services.core;

import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * One peer's failure detector for the replicas of a service. It is not thread-safe.
 *
 * <p>It probes all replicas of a small service. Those of a large one are divided among its watchers
 * by consistent hashing, so the probes grow only linearly. A watcher announces the replicas that it
 * finds unreachable, and the others then probe those themselves. No announcement crosses a cut, so
 * each watcher also probes two replicas of every site, and gives up a site in which none responds.
 */
public final class ReplicaWatch {
  /** The time between two calls of {@link #tick}. */
  public static final long TICK_MS = 250;

  /** The most replicas that every watcher probes itself. */
  public static final int SMALL = 16;

  private static final int WATCHERS_PER_REPLICA = 3;
  private static final int SENTINELS_PER_SITE = 2;
  private static final int MAX_ACCUSATIONS = 32;
  private static final long PROBE_MS = 1_000;
  private static final long SILENCE_MS = 5_000;

  /** The time in which a replica must be reached again after its connection has closed. */
  private static final long RECONNECT_MS = 1_250;

  /** The same after another watcher has announced it as unreachable. */
  private static final long REFUTE_MS = 500;

  private static final long SITE_SILENCE_MS = 7_000;

  /** How long a failed sentinel is still probed, while the announcement of that is on its way. */
  private static final long HAND_OVER_MS = 10_000;

  private final PeerId self;
  private final Prober prober;
  private final Map<PeerId, String> replicas = new LinkedHashMap<>();
  private final Map<PeerId, Probe> probes = new LinkedHashMap<>();
  private final Map<String, Site> sites = new LinkedHashMap<>();
  private final Set<PeerId> assigned = new LinkedHashSet<>();
  private Set<PeerId> accused = Collections.emptySet();

  /** It advances only with the ticks, so that a pause of this process blames no replica. */
  private long timeMs;

  private boolean hasChanged;

  /** Reaches the replicas. */
  public interface Prober {
    boolean isConnected(PeerId replica);

    /**
     * Pings or dials a replica. {@link #onResponse} or {@link #onFailure} follows, but not at once.
     */
    void probe(PeerId replica);
  }

  /** What is known of a replica. */
  public enum Verdict {
    /** Its first probe has no result yet. */
    UNKNOWN,
    REACHABLE,
    UNREACHABLE
  }

  private static final class Probe {
    Verdict verdict = Verdict.UNKNOWN;
    long deadlineMs;
    long sentMs = Long.MIN_VALUE / 2;
    long neededUntilMs;
    boolean isOpen;
    boolean wasConnected;
  }

  private static final class Site {
    final List<PeerId> members = new ArrayList<>();
    int turn;
    long heardMs;
    boolean isSilent;
  }

  public ReplicaWatch(PeerId self, Prober prober) {
    this.self = self;
    this.prober = prober;
  }

  /**
   * Takes the present announcements.
   *
   * @param offered the data centre of each replica
   * @param watchers the data centre of each peer that watches them, including this one
   * @param accusations the peers that other watchers find unreachable
   */
  public void update(
      Map<PeerId, String> offered, Map<PeerId, String> watchers, Set<PeerId> accusations) {
    replicas.clear();
    replicas.putAll(offered);
    probes.keySet().retainAll(offered.keySet());
    accused = accusations;
    assigned.clear();
    sites.values().forEach(site -> site.members.clear());
    if (offered.size() <= SMALL) {
      assigned.addAll(offered.keySet());
    } else {
      assign(watchers);
      offered.forEach(this::addToSite);
    }
    sites.values().removeIf(site -> site.members.isEmpty());
    // Each watcher begins at another place, so that no replica is the sentinel of all.
    long own = positionOf(self);
    sites
        .values()
        .forEach(
            site -> site.members.sort(Comparator.comparingLong(peer -> positionOf(peer) - own)));
    assigned.remove(self);
    hasChanged = true;
  }

  private void addToSite(PeerId replica, String name) {
    if (!replica.equals(self)) {
      sites
          .computeIfAbsent(
              name,
              same -> {
                var site = new Site();
                site.heardMs = timeMs;
                return site;
              })
          .members
          .add(replica);
    }
  }

  /**
   * A replica belongs to the watchers that follow it on the ring, of its own site if it has some.
   */
  private void assign(Map<PeerId, String> watchers) {
    NavigableMap<Long, PeerId> everywhere = new TreeMap<>();
    Map<String, NavigableMap<Long, PeerId>> bySite = new HashMap<>();
    watchers.forEach(
        (watcher, site) -> {
          if (!accused.contains(watcher) || watcher.equals(self)) {
            everywhere.put(positionOf(watcher), watcher);
            bySite.computeIfAbsent(site, same -> new TreeMap<>()).put(positionOf(watcher), watcher);
          }
        });
    replicas.forEach(
        (replica, site) -> {
          NavigableMap<Long, PeerId> near = bySite.getOrDefault(site, everywhere);
          NavigableMap<Long, PeerId> ring =
              near.size() == 1 && near.containsValue(replica) ? everywhere : near;
          long position = positionOf(replica);
          for (int i = 0; i < WATCHERS_PER_REPLICA && !ring.isEmpty(); i++) {
            position = Objects.requireNonNullElse(ring.higherKey(position), ring.firstKey());
            if (self.equals(ring.get(position))) {
              assigned.add(replica);
            }
          }
        });
  }

  private static long positionOf(PeerId peer) {
    return peer.bytes().beLong(peer.bytes().size() - Long.BYTES) * 0x9e3779b97f4a7c15L;
  }

  /**
   * Sends the probes that are due, and returns whether a {@link #verdictOf verdict} has changed.
   */
  public boolean tick() {
    timeMs += TICK_MS;
    assigned.forEach(replica -> need(replica, SILENCE_MS, 0));
    sites.values().forEach(this::tick);
    accused.stream()
        .filter(peer -> replicas.containsKey(peer) && !peer.equals(self))
        .forEach(replica -> need(replica, REFUTE_MS, 0));
    hasChanged |= probes.values().removeIf(probe -> probe.neededUntilMs < timeMs);
    probes.forEach(this::tick);
    boolean result = hasChanged;
    hasChanged = false;
    return result;
  }

  private void tick(Site site) {
    for (int i = 0; i < SENTINELS_PER_SITE; i++) {
      Probe probe =
          need(site.members.get((site.turn + i) % site.members.size()), SILENCE_MS, HAND_OVER_MS);
      // A site that stays silent would otherwise be dialed from end to end.
      if (i == 0
          && probe.verdict == Verdict.UNREACHABLE
          && (!site.isSilent || timeMs % SILENCE_MS == 0)) {
        site.turn++;
        break;
      }
    }
    boolean isSilent = timeMs - site.heardMs > SITE_SILENCE_MS;
    hasChanged |= isSilent != site.isSilent;
    site.isSilent = isSilent;
  }

  private Probe need(PeerId replica, long timeoutMs, long forMs) {
    Probe probe = probes.get(replica);
    if (probe == null) {
      probe = new Probe();
      probe.deadlineMs = timeMs + timeoutMs;
      probes.put(replica, probe);
    }
    probe.neededUntilMs = Math.max(probe.neededUntilMs, timeMs + forMs);
    return probe;
  }

  private void tick(PeerId replica, Probe probe) {
    boolean isConnected = prober.isConnected(replica);
    if (probe.wasConnected && !isConnected) {
      probe.deadlineMs = Math.min(probe.deadlineMs, timeMs + RECONNECT_MS);
      probe.isOpen = false;
      probe.sentMs = timeMs - PROBE_MS;
    }
    probe.wasConnected = isConnected;
    if (timeMs >= probe.deadlineMs) {
      decide(probe, Verdict.UNREACHABLE);
    }
    if (timeMs - probe.sentMs >= (probe.isOpen ? SILENCE_MS : PROBE_MS)) {
      probe.isOpen = true;
      probe.sentMs = timeMs;
      prober.probe(replica);
    }
  }

  public void onResponse(PeerId replica) {
    Probe probe = probes.get(replica);
    if (probe != null) {
      probe.isOpen = false;
      probe.deadlineMs = timeMs + SILENCE_MS;
      decide(probe, Verdict.REACHABLE);
      Optional.ofNullable(sites.get(replicas.get(replica)))
          .ifPresent(site -> site.heardMs = timeMs);
    }
  }

  /**
   * Reports a failed probe. Only a failed dial is conclusive, because a connection may be replaced.
   */
  public void onFailure(PeerId replica, boolean wasDial) {
    Probe probe = probes.get(replica);
    if (probe != null) {
      probe.isOpen = false;
      if (wasDial && !prober.isConnected(replica)) {
        decide(probe, Verdict.UNREACHABLE);
      }
    }
  }

  private void decide(Probe probe, Verdict verdict) {
    hasChanged |= probe.verdict != verdict;
    probe.verdict = verdict;
  }

  public Verdict verdictOf(PeerId replica) {
    Probe probe = probes.get(replica);
    if (probe != null && probe.verdict != Verdict.UNKNOWN) {
      return probe.verdict;
    }
    Site site = replica.equals(self) ? null : sites.get(replicas.get(replica));
    if (site != null && site.isSilent) {
      return Verdict.UNREACHABLE;
    }
    return probe == null ? Verdict.REACHABLE : Verdict.UNKNOWN;
  }

  /** Returns the unreachable replicas that this watcher must announce. */
  public List<PeerId> accusations() {
    return replicas.size() <= SMALL
        ? List.of()
        : assigned.stream()
            .filter(replica -> verdictOf(replica) == Verdict.UNREACHABLE)
            .limit(MAX_ACCUSATIONS)
            .toList();
  }
}
