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

/** What the peerstore holds of one peer, within the bounds of one peer. */
final class PeerEntry {
  private static final int BASE_BYTES = 512;
  private static final int ADDRESS_BYTES = 288;
  private static final int KEY_BYTES = 1_024;
  private static final int TEXT_BYTES = 64;

  /** How much an entry is worth, from the least on. */
  enum Worth {
    /** Somebody spoke of it. */
    HEARD_OF,
    /** We were connected to it. */
    MET,
    /** It is connected, or the user wants it kept: never evicted. */
    KEPT
  }

  final PeerId peer;

  /** Where it stands, and as how many bytes it was counted: for {@link EvictionLists}. */
  Worth shelf = Worth.HEARD_OF;

  int countedBytes;
  boolean connected;
  boolean met;
  long lastHeardMs;
  PeerLabels labels = PeerLabels.NONE;
  @Nullable PublicKey key; // null until told, or while the id itself holds it

  private final PeerstoreConfig.PerPeer bounds;
  private final Map<Multiaddr, KnownAddress> addresses = new LinkedHashMap<>();
  Software software = Software.UNKNOWN;
  @Nullable Long recordSeq; // of its newest signed record, null while none is known
  private int localAddresses;
  private int addressBytes;
  private int softwareBytes;

  PeerEntry(PeerId peer, PeerstoreConfig.PerPeer bounds) {
    this.peer = peer;
    this.bounds = bounds;
  }

  /** An estimate of the heap that the entry takes. */
  int bytes() {
    int labelBytes = labels.equals(PeerLabels.NONE) ? 0 : 2 * TEXT_BYTES;
    return BASE_BYTES + addressBytes + softwareBytes + labelBytes + (key == null ? 0 : KEY_BYTES);
  }

  Worth worth() {
    if (connected || localAddresses > 0 || !labels.name().isEmpty()) {
      return Worth.KEPT;
    }
    return met ? Worth.MET : Worth.HEARD_OF;
  }

  /** Keeps an address or a better version of it; false if it exceeds a bound. */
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

  /** Forgets all that remote peers told, to give its memory back. */
  void shed() {
    List.copyOf(addresses.keySet()).forEach(this::removeUnlessLocal);
    software = Software.UNKNOWN;
    recordSeq = null;
    key = null;
    weighSoftware();
  }

  /** Keeps a newer record in place of all earlier claims; its addresses are put afterwards. */
  void replaceClaims(long newerSeq) {
    for (KnownAddress known : List.copyOf(addresses.values())) {
      if (known.provenance().isClaim()) {
        remove(known.address());
      }
    }
    recordSeq = newerSeq;
  }

  /** Lets every address hold at least until then. */
  void holdUntil(long timeMs) {
    addresses.replaceAll((address, known) -> known.heldUntil(timeMs));
  }

  /** Forgets what has expired; true if nothing is left that is worth an entry. */
  boolean expire(long nowMs) {
    if (connected) {
      return false;
    }
    for (KnownAddress known : List.copyOf(addresses.values())) {
      if (known.isExpired(nowMs)) {
        remove(known.address());
      }
    }
    return addresses.isEmpty() && worth() != Worth.KEPT;
  }

  List<KnownAddress> live(long nowMs) {
    return addresses.values().stream()
        .filter(known -> connected || !known.isExpired(nowMs))
        .toList();
  }

  void versions(String agent, String protocol) {
    software =
        software.withVersions(
            PeerLabels.clean(agent, bounds.maxTextLength()),
            PeerLabels.clean(protocol, bounds.maxTextLength()));
    weighSoftware();
  }

  /** Keeps the first protocols that fit. */
  void protocols(Collection<String> told) {
    Set<String> kept = new LinkedHashSet<>();
    int room = bounds.maxBytes() - (bytes() - bytesOf(software.protocols()));
    for (String protocol : told) {
      int size = bytesOf(protocol);
      if (protocol.length() <= bounds.maxTextLength()
          && kept.size() < bounds.maxProtocols()
          && size <= room
          && kept.add(protocol)) {
        room -= size;
      }
    }
    software = software.withProtocols(new ArrayList<>(kept));
    weighSoftware();
  }

  private boolean makeRoomFor(KnownAddress learned) {
    if (learned.address().bytes().size() > bounds.maxAddressBytes()) {
      return false;
    }
    while (addresses.size() >= bounds.maxAddresses()
        || bytes() + bytesOf(learned.address()) > bounds.maxBytes()) {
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

  private void weighSoftware() {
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
