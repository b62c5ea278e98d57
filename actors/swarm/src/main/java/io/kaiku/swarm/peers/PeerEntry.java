package io.kaiku.swarm.peers;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The peerstore's data about one peer, within the per-peer limits. */
final class PeerEntry {
  private static final int BASE_BYTES = 512;
  private static final int ADDRESS_BYTES = 288;
  private static final int KEY_BYTES = 1_024;
  private static final int TEXT_BYTES = 64;

  /** The eviction class of an entry, from first evicted to never evicted. */
  enum Retention {
    /**
     * The peer has never been connected, and is known only indirectly, for example by discovery.
     */
    NEVER_CONNECTED,
    /** The peer has been connected before. */
    PREVIOUSLY_CONNECTED,
    /** The peer is connected, or the user has configured or named it. It is never evicted. */
    PINNED
  }

  final PeerId peer;

  /**
   * The list that holds this entry. This field and {@code countedBytes} belong to {@link
   * EvictionLists}.
   */
  Retention list = Retention.NEVER_CONNECTED;

  int countedBytes;
  boolean connected;
  boolean met;
  long updatedMs;
  PeerLabels labels = PeerLabels.NONE;
  @Nullable PublicKey key; // null if unknown, or embedded in the peer ID

  private final PeerstoreConfig.PerPeer limits;
  private final Map<Multiaddr, KnownAddress> addresses = new LinkedHashMap<>();
  Software software = Software.UNKNOWN;
  @Nullable Long recordSeq; // of the newest signed peer record, or null if there is none
  private int localAddresses;
  private int addressBytes;
  private int softwareBytes;

  PeerEntry(PeerId peer, PeerstoreConfig.PerPeer limits) {
    this.peer = peer;
    this.limits = limits;
  }

  /** Returns the estimated heap size of this entry. */
  int bytes() {
    int labelBytes = labels.equals(PeerLabels.NONE) ? 0 : 2 * TEXT_BYTES;
    return BASE_BYTES + addressBytes + softwareBytes + labelBytes + (key == null ? 0 : KEY_BYTES);
  }

  Retention retention() {
    if (connected || localAddresses > 0 || !labels.name().isEmpty()) {
      return Retention.PINNED;
    }
    return met ? Retention.PREVIOUSLY_CONNECTED : Retention.NEVER_CONNECTED;
  }

  /** Adds an address, or merges it with the stored one. Returns false if it exceeds a limit. */
  boolean put(KnownAddress learned) {
    KnownAddress before = addresses.get(learned.address());
    if (before == null && !learned.provenance().isLocal() && !makeRoomFor(learned)) {
      return false;
    }
    KnownAddress kept = before == null ? learned : before.mergedWith(learned);
    remove(learned.address());
    addresses.put(kept.address(), kept);
    addressBytes += bytesOf(kept.address());
    localAddresses += kept.provenance().isLocal() ? 1 : 0;
    return true;
  }

  void removeUnlessLocal(Multiaddr address) {
    KnownAddress known = addresses.get(address);
    if (known != null && !known.provenance().isLocal()) {
      remove(address);
    }
  }

  void removeIfSeed(Multiaddr address) {
    KnownAddress known = addresses.get(address);
    if (known != null && known.provenance() == Provenance.SEED) {
      remove(address);
    }
  }

  private void remove(Multiaddr address) {
    KnownAddress removed = addresses.remove(address);
    if (removed != null) {
      addressBytes -= bytesOf(address);
      localAddresses -= removed.provenance().isLocal() ? 1 : 0;
    }
  }

  /** Drops everything learned from remote peers, to free memory. */
  void dropRemoteData() {
    List.copyOf(addresses.keySet()).forEach(this::removeUnlessLocal);
    software = Software.UNKNOWN;
    recordSeq = null;
    key = null;
    updateSoftwareBytes();
  }

  /**
   * Removes the addresses that a newer signed record supersedes. The caller then adds the record's.
   */
  void replaceClaims(long newerSeq) {
    for (KnownAddress known : List.copyOf(addresses.values())) {
      if (known.provenance().isClaim()) {
        remove(known.address());
      }
    }
    recordSeq = newerSeq;
  }

  /** Extends the expiry of every address to at least {@code timeMs}. */
  void extendExpiry(long timeMs) {
    addresses.replaceAll((address, known) -> known.extendedTo(timeMs));
  }

  /** Removes expired addresses. Returns true if the whole entry can be removed. */
  boolean expire(long nowMs) {
    if (connected) {
      return false;
    }
    for (KnownAddress known : List.copyOf(addresses.values())) {
      if (known.isExpired(nowMs)) {
        remove(known.address());
      }
    }
    return addresses.isEmpty() && retention() != Retention.PINNED;
  }

  List<KnownAddress> liveAddresses(long nowMs) {
    return addresses.values().stream()
        .filter(known -> connected || !known.isExpired(nowMs))
        .toList();
  }

  void versions(String agent, String protocol) {
    software =
        software.withVersions(
            PeerLabels.clean(agent, limits.maxTextLength()),
            PeerLabels.clean(protocol, limits.maxTextLength()));
    updateSoftwareBytes();
  }

  /** Replaces the protocols with those that fit the limits, in the given order. */
  void protocols(Collection<String> reported) {
    Set<String> kept = new LinkedHashSet<>();
    int room = limits.maxBytes() - (bytes() - bytesOf(software.protocols()));
    for (String protocol : reported) {
      int size = bytesOf(protocol);
      if (protocol.length() <= limits.maxTextLength()
          && kept.size() < limits.maxProtocols()
          && size <= room
          && kept.add(protocol)) {
        room -= size;
      }
    }
    software = software.withProtocols(new ArrayList<>(kept));
    updateSoftwareBytes();
  }

  private boolean makeRoomFor(KnownAddress learned) {
    if (learned.address().bytes().size() > limits.maxAddressBytes()) {
      return false;
    }
    while (addresses.size() >= limits.maxAddresses()
        || bytes() + bytesOf(learned.address()) > limits.maxBytes()) {
      KnownAddress weakest = weakest();
      if (weakest == null || !learned.provenance().mayReplace(weakest.provenance())) {
        return false;
      }
      remove(weakest.address());
    }
    return true;
  }

  private @Nullable KnownAddress weakest() {
    KnownAddress weakest = null;
    for (KnownAddress known : addresses.values()) {
      if (weakest == null || isWeaker(known, weakest)) {
        weakest = known;
      }
    }
    return weakest;
  }

  private static boolean isWeaker(KnownAddress one, KnownAddress other) {
    int byTrust = one.provenance().compareTo(other.provenance());
    return byTrust != 0 ? byTrust < 0 : one.expiresAtMs() - other.expiresAtMs() < 0;
  }

  private void updateSoftwareBytes() {
    softwareBytes =
        bytesOf(software.agentVersion())
            + bytesOf(software.protocolVersion())
            + bytesOf(software.protocols());
  }

  private static int bytesOf(Multiaddr address) {
    return ADDRESS_BYTES + 2 * address.bytes().size();
  }

  private static int bytesOf(List<String> texts) {
    return texts.stream().mapToInt(PeerEntry::bytesOf).sum();
  }

  private static int bytesOf(String text) {
    return TEXT_BYTES + 2 * text.length();
  }
}
