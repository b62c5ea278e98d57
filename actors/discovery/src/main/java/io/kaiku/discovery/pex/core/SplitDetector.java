package io.kaiku.discovery.pex.core;

import io.kaiku.discovery.pex.core.PeerExchange.Event;
import io.kaiku.discovery.pex.core.PeerExchange.Timer;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The part of {@link PeerExchange} that detects data centres whose running peers cannot be dialed,
 * as behind a firewall.
 *
 * <p>A failed dial alone means nothing, because peers stop all the time. A neighbour that announces
 * a peer is connected to it, and is thus a <i>witness</i> that the peer runs, as in the indirect
 * probes of SWIM. A peer that is announced after a failed dial is a <i>suspect</i>. A data centre
 * is split off if dials keep failing while a witness keeps announcing a suspect, and if suspects
 * are at least a quarter of its connected and suspected peers.
 *
 * <p>A firewall often passes a site's seeds, and peer exchange may need no other peer of that site.
 * Unless the site has dialed this peer, the detector therefore dials further peers of it until it
 * has one that is clearly not a seed, or more than a site has seeds. It keeps these few
 * connections: another protocol may already be using one, and the remote peer would redial it.
 */
final class SplitDetector {
  /** The time that peer exchange has for its own dials to a new data centre. */
  static final long SETTLE_MS = 5_000;

  /**
   * How long a suspect must be announced. With the default keep-alive, a witness needs up to this
   * long to notice that a host has lost its power.
   */
  static final long CONFIRM_MS = 30_000;

  /** The interval of the dials of a site's suspects, and of the requests to their witnesses. */
  static final long RETRY_MS = 10_000;

  /** How long an announcement shows that a peer runs. A busy seed delays its announcements. */
  static final long EVIDENCE_MS = 60_000;

  /** How long a failed peer is asked for. It spans one periodic announcement to every neighbour. */
  private static final long SEARCH_MS = PeerExchangeConfig.ANNOUNCE_INTERVAL_MS + 5_000;

  /** The number of connected peers that one suspect outweighs, and of the seeds of a site. */
  private static final int PEERS_PER_SUSPECT = 3;

  private static final int MAX_SUSPECTS = 8;
  private static final int MAX_WITNESSES = 3;

  private final String localSite;
  private final Map<PeerId, PeerExchange.Neighbour> neighbours;
  private final DialBudgets budgets;
  private final RandomGenerator random;

  /** The peers of other data centres. They are a subset of the known peers, which bounds them. */
  private final Map<PeerId, Remote> peers = new LinkedHashMap<>();

  private final Map<String, Site> sites = new LinkedHashMap<>();

  /** The peers for which witnesses are needed, the most important first. */
  private List<Remote> wanted = List.of();

  /**
   * Creates a detector, which stays idle if the local peer has no label.
   *
   * @param neighbours a live view of the connected peers
   */
  SplitDetector(
      String localSite,
      Map<PeerId, PeerExchange.Neighbour> neighbours,
      DialBudgets budgets,
      RandomGenerator random) {
    this.localSite = localSite;
    this.neighbours = neighbours;
    this.budgets = budgets;
    this.random = random;
  }

  /** Records that a neighbour has announced the current entry of a peer, which may be its own. */
  void announced(KnownPeer peer, PeerId by, long nowMs) {
    PeerId id = peer.metadata().peerId();
    Remote remote = peers.get(id);
    if (remote == null || !remote.known.entry().equals(peer.entry())) {
      // Failures at former addresses mean nothing for the new ones.
      remove(id);
      String label = peer.metadata().dataCentre();
      if (localSite.isEmpty() || label.isEmpty() || label.equals(localSite)) {
        return;
      }
      remote = new Remote(peer, sites.computeIfAbsent(label, first -> new Site(label, nowMs)));
      peers.put(id, remote);
      remote.site.peers.add(remote);
    }
    if (!by.equals(id)) {
      remote.witnesses.retainAll(neighbours.keySet());
      remote.witnesses.addLast(by);
      if (remote.witnesses.size() > MAX_WITNESSES) {
        remote.witnesses.removeFirst();
      }
    }
    if (remote.failure != null && !remote.isSuspect(nowMs)) {
      remote.state = State.SUSPECT;
      remote.sinceMs = nowMs;
    }
    remote.announcedMs = nowMs;
    if (remote.failure != null) {
      remote.site.troubleMs = nowMs;
    }
  }

  /** Records a failed dial. */
  void failed(PeerId id, String cause, long nowMs) {
    Remote remote = peers.get(id);
    if (remote == null || !remote.hasAddress() || neighbours.containsKey(id)) {
      return;
    }
    remote.site.troubleMs = nowMs;
    if (remote.isSuspect(nowMs)) {
      remote.site.failedMs = nowMs;
    } else if (remote.failure == null) {
      remote.state = State.FAILED;
      remote.sinceMs = nowMs;
      remote.isAskedFor = false;
    }
    if (remote.failure == null || remote.isProbed) {
      remote.failure = cause; // Other dials may have failed merely because of the back-off.
    }
    remote.isProbed = false;
  }

  /** Records a new connection. A successful dial of a suspect clears its whole data centre. */
  void connected(PeerId id, long nowMs) {
    Remote remote = peers.get(id);
    if (remote != null) {
      if (!isInbound(id) && remote.isSuspect(nowMs)) {
        remote.site.peers.forEach(Remote::clear);
      }
      remote.clear();
    }
  }

  /** Forgets a peer. */
  void remove(PeerId id) {
    Remote remote = peers.remove(id);
    if (remote != null) {
      remote.site.peers.remove(remote);
    }
  }

  /** Returns the peers that a neighbour should announce if it is connected to them. */
  List<PeerId> wantedFrom(PeerId neighbour) {
    return wanted.stream()
        .sorted(Comparator.comparing(remote -> !remote.witnesses.contains(neighbour)))
        .limit(PexMessage.MAX_WANTED)
        .map(Remote::id)
        .toList();
  }

  /**
   * Reports changes and starts the dials that are due.
   *
   * @param hasRoom whether the peer may add connections to data centres that have no suspect
   * @return the witnesses to which {@link #wantedFrom} should be sent now
   */
  Set<PeerId> tick(boolean hasRoom, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    var witnesses = new LinkedHashSet<PeerId>();
    var searched = new ArrayList<Remote>();
    var shuffled = new ArrayList<>(sites.values());
    shuffled.removeIf(site -> hasProof(site) && nowMs - site.troubleMs > 2 * EVIDENCE_MS);
    Collections.shuffle(shuffled, random); // All sites share one budget.
    for (Site site : shuffled) {
      List<Remote> suspects =
          site.peers.stream()
              .filter(remote -> remote.isSuspect(nowMs))
              .sorted(Comparator.comparingLong(remote -> remote.sinceMs - nowMs))
              .limit(MAX_SUSPECTS)
              .toList();
      List<Remote> connected = site.peers.stream().filter(this::isConnected).toList();
      report(site, suspects, connected.size(), out);
      search(site, suspects, searched, witnesses, nowMs);
      if (!suspects.isEmpty() && nowMs - site.retriedMs >= RETRY_MS) {
        if (probe(suspects.get(random.nextInt(suspects.size())), nowMs, out)) {
          site.retriedMs = nowMs;
        }
      }
      if ((hasRoom || !suspects.isEmpty()) && needsProbe(site, suspects, connected, nowMs)) {
        probeAnother(site, nowMs, out);
      }
      if (site.peers.isEmpty()) {
        sites.remove(site.label);
      }
    }
    searched.sort(Comparator.comparingInt(remote -> remote.rank));
    wanted = searched;
    return witnesses;
  }

  private static void report(
      Site site, List<Remote> suspects, int connected, Outbox<PexMessage, Timer, Event> out) {
    Remote confirmed =
        connected > PEERS_PER_SUSPECT * suspects.size()
            ? null
            : suspects.stream().filter(Remote::isConfirmed).findFirst().orElse(null);
    if (confirmed != null && !site.isSplit) {
      out.emit(new Event.Split(site.label, String.valueOf(confirmed.failure)));
    } else if (confirmed == null && site.isSplit) {
      out.emit(new Event.SplitEnded(site.label));
    }
    site.isSplit = confirmed != null;
  }

  /**
   * Selects a site's peers that need a witness, and the witnesses to ask now. A peer that has
   * stopped thus costs one message, because the periodic announcements ask the other neighbours.
   */
  private void search(
      Site site, List<Remote> suspects, List<Remote> searched, Set<PeerId> witnesses, long nowMs) {
    var unconfirmed = new ArrayList<>(suspects);
    site.peers.stream()
        .filter(remote -> remote.state == State.FAILED && nowMs - remote.sinceMs < SEARCH_MS)
        .limit(MAX_SUSPECTS)
        .forEach(unconfirmed::add);
    boolean isDue = !suspects.isEmpty() && nowMs - site.askedMs >= RETRY_MS;
    if (isDue || suspects.isEmpty()) {
      site.askedMs = nowMs;
    }
    int rank = 0;
    for (Remote remote : unconfirmed) {
      remote.rank = rank++;
      searched.add(remote);
      if (remote.state == State.SUSPECT ? isDue : !remote.isAskedFor) {
        remote.isAskedFor = true;
        remote.witnesses.reversed().stream()
            .filter(neighbours::containsKey)
            .findFirst()
            .ifPresent(witnesses::add);
      }
    }
  }

  private boolean needsProbe(Site site, List<Remote> suspects, List<Remote> connected, long nowMs) {
    if (nowMs - site.learnedMs < SETTLE_MS || suspects.size() == MAX_SUSPECTS) {
      return false;
    }
    if (!hasProof(site)) {
      site.proof = connected.stream().filter(this::isProof).findFirst().orElse(null);
    }
    if (suspects.isEmpty() && site.proof != null) {
      return false;
    }
    return connected.size() <= PEERS_PER_SUSPECT * Math.max(1, suspects.size())
        && site.peers.stream().noneMatch(remote -> remote.isFirstProbeRunning(nowMs));
  }

  /**
   * Returns whether the connection to a peer makes probes of its site needless. Several neighbours
   * would be connected to a seed. And if the peer has dialed this one, either no firewall lies
   * between them, or this one is a seed, whose services do the probing.
   */
  private boolean isProof(Remote remote) {
    return remote.witnesses.size() <= 1 || isInbound(remote.id());
  }

  private boolean hasProof(Site site) {
    return site.proof != null && site.peers.contains(site.proof) && isConnected(site.proof);
  }

  /** Dials a peer that was recently announced, preferably by few neighbours, unlike a seed. */
  private void probeAnother(Site site, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    var candidates = new ArrayList<Remote>();
    for (Remote remote : site.peers) {
      if (remote.state == State.UNTRIED
          && remote.hasAddress()
          && !isConnected(remote)
          && nowMs - remote.announcedMs < EVIDENCE_MS) {
        candidates.add(remote);
      }
    }
    Collections.shuffle(candidates, random);
    candidates.stream()
        .min(Comparator.comparingInt(remote -> remote.witnesses.size()))
        .ifPresent(remote -> probe(remote, nowMs, out));
  }

  private boolean probe(Remote remote, long nowMs, Outbox<PexMessage, Timer, Event> out) {
    if (!budgets.tryProbe(remote.known.record().addresses().size(), nowMs)) {
      return false;
    }
    remote.isProbed = true;
    remote.probedMs = nowMs;
    out.emit(new Event.Probing(remote.known));
    out.dial(remote.id());
    return true;
  }

  private boolean isConnected(Remote remote) {
    return neighbours.containsKey(remote.id());
  }

  private boolean isInbound(PeerId id) {
    var neighbour = neighbours.get(id);
    return neighbour != null && neighbour.isInbound;
  }

  private enum State {
    /** No dial has failed since the peer was last connected. */
    UNTRIED,
    /** A dial has failed, and the peer has not been announced since. */
    FAILED,
    /** The peer was announced after a failed dial. */
    SUSPECT
  }

  /** Another data centre. */
  private static final class Site {
    final String label;
    final long learnedMs;
    final Set<Remote> peers = new LinkedHashSet<>();
    long retriedMs;
    long askedMs;

    /** When a dial of one of its suspects last failed. */
    long failedMs;

    /** When a dial of one of its peers last failed, or such a peer was announced. */
    long troubleMs;

    /** The peer that last satisfied {@link SplitDetector#isProof}. */
    @Nullable Remote proof;

    boolean isSplit;

    Site(String label, long nowMs) {
      this.label = label;
      learnedMs = nowMs;
      retriedMs = nowMs - RETRY_MS;
      askedMs = nowMs;
      failedMs = nowMs;
      troubleMs = nowMs - 2 * EVIDENCE_MS;
    }
  }

  /** A peer of another data centre. */
  private static final class Remote {
    final KnownPeer known;
    final Site site;

    /** The neighbours that announced it last, the most recent at the end. */
    final SequencedSet<PeerId> witnesses = new LinkedHashSet<>();

    State state = State.UNTRIED;

    /** When it entered its state. */
    long sinceMs;

    /** Why a dial has failed; null in the state {@link State#UNTRIED}. */
    @Nullable String failure;

    long announcedMs;
    long probedMs;
    boolean isProbed;
    boolean isAskedFor;

    /** Its position among the wanted peers of its site. */
    int rank;

    Remote(KnownPeer known, Site site) {
      this.known = known;
      this.site = site;
    }

    PeerId id() {
      return known.metadata().peerId();
    }

    boolean hasAddress() {
      return !known.record().addresses().isEmpty();
    }

    boolean isFirstProbeRunning(long nowMs) {
      return isProbed && state == State.UNTRIED && nowMs - probedMs < RETRY_MS;
    }

    boolean isSuspect(long nowMs) {
      return state == State.SUSPECT && nowMs - announcedMs < EVIDENCE_MS;
    }

    boolean isConfirmed() {
      return announcedMs - sinceMs >= CONFIRM_MS
          && site.failedMs - sinceMs >= CONFIRM_MS - RETRY_MS;
    }

    void clear() {
      state = State.UNTRIED;
      failure = null;
      isProbed = false;
    }
  }
}
