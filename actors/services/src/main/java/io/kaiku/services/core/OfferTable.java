package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The latest offer of each peer, with the time at which it expires. */
final class OfferTable {
  static final int MAX_OFFERS = 4_096;

  private static final long MAX_BYTES = 8 << 20;

  private final Map<PeerId, Entry> byPeer = new LinkedHashMap<>();
  private final Map<Bytes, Entry> byEnvelope = new HashMap<>();
  private final Map<String, Integer> providers = new HashMap<>();
  private long bytes;
  private long checksum;
  private long topicsChecksum;

  static final class Entry {
    final ServiceOffer offer;
    long expiresMs;

    /** Whether this offer has services, or follows one that had and so withdraws them. */
    boolean concernsServices;

    Entry(ServiceOffer offer, long expiresMs) {
      this.offer = offer;
      this.expiresMs = expiresMs;
    }
  }

  @Nullable Entry get(PeerId peer) {
    return byPeer.get(peer);
  }

  /** Returns whether an offer would replace one with the same content. */
  boolean isRenewal(ServiceOffer offer) {
    Entry replaced = get(offer.peer());
    return replaced != null && offer.isRenewalOf(replaced.offer);
  }

  /** Returns the entry with exactly this encoding, which need not be verified again. */
  @Nullable Entry find(Bytes envelope) {
    return byEnvelope.get(envelope);
  }

  Set<PeerId> peers() {
    return byPeer.keySet();
  }

  Collection<Entry> entries() {
    return byPeer.values();
  }

  /** Returns the number of peers that offer a service. */
  int providersOf(String protocol) {
    return providers.getOrDefault(protocol, 0);
  }

  /** Returns a hash of which peer offers which service. A renewal does not change it. */
  long checksum() {
    return checksum;
  }

  /** Returns a hash of which peer has which topics. */
  long topicsChecksum() {
    return topicsChecksum;
  }

  /** Returns whether the table stays within its limits if an offer is put into it. */
  boolean hasRoomFor(ServiceOffer offer) {
    Entry replaced = byPeer.get(offer.peer());
    int growth =
        offer.envelope().size() - (replaced == null ? 0 : replaced.offer.envelope().size());
    return (replaced != null || byPeer.size() < MAX_OFFERS)
        && (growth <= 0 || bytes + growth <= MAX_BYTES);
  }

  /** Returns whether some offers may have found no room. */
  boolean isNearlyFull() {
    return byPeer.size() > MAX_OFFERS * 9 / 10 || bytes > MAX_BYTES * 9 / 10;
  }

  void put(Entry entry) {
    Entry replaced = byPeer.put(entry.offer.peer(), entry);
    entry.concernsServices =
        !entry.offer.services().isEmpty() || (replaced != null && replaced.concernsServices);
    release(replaced);
    byEnvelope.put(entry.offer.envelope(), entry);
    bytes += entry.offer.envelope().size();
    checksum += hash(entry.offer);
    topicsChecksum += hashTopics(entry.offer);
    count(entry.offer, 1);
  }

  void remove(PeerId peer) {
    release(byPeer.remove(peer));
  }

  private void release(@Nullable Entry entry) {
    if (entry != null) {
      byEnvelope.remove(entry.offer.envelope());
      bytes -= entry.offer.envelope().size();
      checksum -= hash(entry.offer);
      topicsChecksum -= hashTopics(entry.offer);
      count(entry.offer, -1);
    }
  }

  private void count(ServiceOffer offer, int change) {
    for (String protocol : offer.services().keySet()) {
      providers.merge(protocol, change, (sum, added) -> sum + added == 0 ? null : sum + added);
    }
  }

  private static long hashTopics(ServiceOffer offer) {
    return offer.topics().isEmpty()
        ? 0
        : Sha256.of(offer.peer().bytes().concat(offer.topics().bits())).beLong(0);
  }

  private static long hash(ServiceOffer offer) {
    return offer.services().keySet().stream()
        .mapToLong(
            protocol -> Sha256.of(offer.peer().bytes().concat(Bytes.utf8(protocol))).beLong(0))
        .sum();
  }
}
