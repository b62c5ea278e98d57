package io.kaiku.swarm.peers;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * An in-memory store of the addresses, keys, protocols and labels of remote peers. It stays within
 * its configured limits whatever remote peers send, and ignores data about the local peer.
 *
 * <p>When it is full, it evicts the least recently used peers, starting with those that were never
 * connected. Peers that are connected, named by the user, or have a user or seed address are never
 * evicted.
 *
 * <p>Not thread-safe. The {@code nowMs} parameters must all come from the same monotonic clock.
 */
public final class Peerstore {
  private final PeerId self;
  private final PeerstoreConfig config;
  private final EvictionLists entries;

  /** Creates an empty peerstore for the local peer {@code self}. */
  public Peerstore(PeerId self, PeerstoreConfig config) {
    this.self = self;
    this.config = config;
    this.entries = new EvictionLists(config);
  }

  /**
   * Adds addresses of a peer. A trailing {@code /p2p} component is removed, and undialable
   * addresses are ignored.
   *
   * @return how many of the given addresses were stored
   */
  public int add(PeerId peer, Collection<Multiaddr> addresses, Provenance provenance, long nowMs) {
    if (peer.equals(self) || addresses.isEmpty()) {
      return 0;
    }
    PeerEntry entry = entries.getOrAdd(peer, nowMs);
    int kept = put(entry, addresses, provenance, nowMs);
    return entries.commit(entry, nowMs) ? kept : 0;
  }

  /**
   * Removes an address from this peer only, typically because a different peer was found there.
   * User and seed addresses stay, since that other peer may be temporary.
   */
  public void remove(PeerId peer, Multiaddr address) {
    PeerEntry entry = entries.get(peer);
    if (entry != null) {
      entry.removeUnlessLocal(address.withoutPeerId());
      entries.updateSize(entry);
    }
  }

  /** Removes seed addresses that now lead to another peer, so that this one can be evicted. */
  public void removeSeeds(PeerId peer, Collection<Multiaddr> addresses, long nowMs) {
    PeerEntry entry = entries.get(peer);
    if (entry != null) {
      addresses.forEach(entry::removeIfSeed);
      entries.commit(entry, nowMs);
    }
  }

  /** Removes a peer, unless it is connected. */
  public void forget(PeerId peer) {
    PeerEntry entry = entries.get(peer);
    if (entry != null && !entry.connected) {
      entries.remove(entry);
    }
  }

  /**
   * Stores a signed peer record if it is newer than the stored one, comparing sequence numbers as
   * unsigned. Its addresses replace those from earlier records, identify and peer exchange (as in
   * go-libp2p since 2026-04). A record that the peer sends itself is accepted even with a lower
   * sequence number: it cannot be a replay, and the peer may have restarted with an earlier clock.
   *
   * @return whether the record was stored
   */
  public boolean accept(SignedRecord signed, RecordSource source, long nowMs) {
    PeerRecord record = signed.record();
    PeerEntry known = entries.get(record.peer());
    Long seq = known == null ? null : known.recordSeq;
    boolean sourceAllowed =
        switch (source) {
          case RecordSource.Volunteered(PeerId connection) -> connection.equals(record.peer());
          case RecordSource.Requested(PeerId from) -> true;
        };
    int order = seq == null ? 1 : Long.compareUnsigned(record.seq(), seq);
    boolean supersedes = source instanceof RecordSource.Volunteered ? order != 0 : order > 0;
    if (record.peer().equals(self) || !sourceAllowed || !supersedes) {
      return false;
    }
    PeerEntry entry = entries.getOrAdd(record.peer(), nowMs);
    entry.replaceClaims(record.seq());
    put(entry, record.addresses(), Provenance.SIGNED_RECORD, nowMs);
    return entries.commit(entry, nowMs);
  }

  /**
   * Stores a peer's public key, unless its peer ID embeds the key.
   *
   * @throws IllegalArgumentException if the key does not match the peer ID
   */
  public void key(PeerId peer, PublicKey key, long nowMs) {
    if (!peer.matches(key)) {
      throw new IllegalArgumentException("the key belongs to " + PeerId.of(key) + ", not " + peer);
    }
    if (peer.publicKey().isEmpty()) {
      update(peer, nowMs, entry -> entry.key = key);
    }
  }

  /** Returns a peer's public key, if it is stored or embedded in the peer ID. */
  public Optional<PublicKey> key(PeerId peer) {
    PeerEntry entry = entries.get(peer);
    return entry == null || entry.key == null ? peer.publicKey() : Optional.of(entry.key);
  }

  /** Replaces a peer's protocols. Those beyond the per-peer limits are dropped. */
  public void protocols(PeerId peer, Collection<String> protocols, long nowMs) {
    update(peer, nowMs, entry -> entry.protocols(protocols));
  }

  /** Replaces a peer's version strings, removing control characters and truncating long values. */
  public void versions(PeerId peer, String agentVersion, String protocolVersion, long nowMs) {
    update(peer, nowMs, entry -> entry.versions(agentVersion, protocolVersion));
  }

  /** Updates a peer's labels. A peer with a name is never evicted. */
  public void label(PeerId peer, UnaryOperator<PeerLabels> change, long nowMs) {
    update(peer, nowMs, entry -> entry.labels = change.apply(entry.labels));
  }

  /**
   * Records that a peer's first connection has opened. Its addresses do not expire while it is
   * connected.
   */
  public void connected(PeerId peer, long nowMs) {
    update(
        peer,
        nowMs,
        entry -> {
          entry.expire(nowMs);
          entry.connected = true;
          entry.met = true;
        });
  }

  /** Records that a peer's last connection has closed, and extends the expiry of its addresses. */
  public void disconnected(PeerId peer, long nowMs) {
    PeerEntry entry = entries.get(peer);
    if (entry != null && entry.connected) {
      entry.connected = false;
      entry.extendExpiry(nowMs + config.ttls().met().toMillis());
      entries.commit(entry, nowMs);
    }
  }

  /**
   * Returns a peer's unexpired addresses without a trailing peer ID, most recently learned last.
   */
  public List<Multiaddr> addresses(PeerId peer, long nowMs) {
    PeerEntry entry = entries.get(peer);
    return entry == null
        ? List.of()
        : entry.liveAddresses(nowMs).stream().map(KnownAddress::address).toList();
  }

  /** Returns those addresses of a peer that came from the local user or from the seed settings. */
  public List<Multiaddr> ownAddresses(PeerId peer, long nowMs) {
    return info(peer, nowMs).stream()
        .flatMap(info -> info.addresses().stream())
        .filter(known -> known.provenance().isLocal())
        .map(KnownAddress::address)
        .toList();
  }

  /** Returns a snapshot of one peer, or empty if it is unknown. */
  public Optional<PeerInfo> info(PeerId peer, long nowMs) {
    return Optional.ofNullable(entries.get(peer)).map(entry -> infoOf(entry, nowMs));
  }

  /** Returns a snapshot of all peers, sorted by peer ID. */
  public List<PeerInfo> snapshot(long nowMs) {
    return entries.all().stream()
        .map(entry -> infoOf(entry, nowMs))
        .sorted((one, other) -> one.peer().compareTo(other.peer()))
        .toList();
  }

  /** Removes expired addresses, and peers that have none left. Call it about once a minute. */
  public void expire(long nowMs) {
    for (PeerEntry entry : entries.all()) {
      if (entry.expire(nowMs)) {
        entries.remove(entry);
      } else {
        entries.updateSize(entry);
      }
    }
  }

  /** Returns the estimated heap size of all entries. */
  long bytes() {
    return entries.bytes();
  }

  /** Changes a remote peer's entry, creating it if needed, and then enforces the limits. */
  private void update(PeerId peer, long nowMs, Consumer<PeerEntry> change) {
    if (!peer.equals(self)) {
      PeerEntry entry = entries.getOrAdd(peer, nowMs);
      change.accept(entry);
      entries.commit(entry, nowMs);
    }
  }

  private int put(
      PeerEntry entry, Collection<Multiaddr> addresses, Provenance provenance, long nowMs) {
    if (provenance == Provenance.PEER_EXCHANGE && entry.recordSeq != null) {
      return 0; // a signed record takes precedence over unsigned third-party addresses
    }
    int kept = 0;
    for (Multiaddr address : addresses) {
      if (DialableAddresses.undialableReason(address, Optional.of(entry.peer)).isEmpty()
          && entry.put(
              new KnownAddress(address.withoutPeerId(), provenance, expiry(provenance, nowMs)))) {
        kept++;
      }
    }
    return kept;
  }

  private long expiry(Provenance provenance, long nowMs) {
    long ttlMs = config.ttls().ofMs(provenance);
    return ttlMs == KnownAddress.NEVER ? KnownAddress.NEVER : nowMs + ttlMs;
  }

  private static PeerInfo infoOf(PeerEntry entry, long nowMs) {
    return new PeerInfo(
        entry.peer,
        entry.labels,
        entry.software,
        entry.liveAddresses(nowMs),
        new PeerInfo.Presence(entry.connected, entry.met, entry.updatedMs));
  }
}
