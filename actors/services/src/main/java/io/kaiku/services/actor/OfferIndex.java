package io.kaiku.services.actor;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.core.Offer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The offers of remote peers by service, for readers on any thread. The directory's actor writes
 * it.
 */
public final class OfferIndex {
  private final Map<PeerId, Offer> byPeer = new HashMap<>();
  private final Map<String, List<Offer>> byProtocol = new ConcurrentHashMap<>();

  OfferIndex() {}

  /** Returns the offers that include a service. */
  public List<Offer> providersOf(String protocol) {
    return byProtocol.getOrDefault(protocol, List.of());
  }

  /** Replaces the offer of a peer; null removes it. */
  synchronized void set(PeerId peer, @Nullable Offer offer) {
    Offer previous = offer == null ? byPeer.remove(peer) : byPeer.put(peer, offer);
    Set<String> protocols = new HashSet<>();
    Stream.of(previous, offer)
        .filter(Objects::nonNull)
        .forEach(each -> protocols.addAll(each.services().keySet()));
    for (String protocol : protocols) {
      List<Offer> providers = new ArrayList<>(providersOf(protocol));
      providers.removeIf(each -> each.peer().equals(peer));
      if (offer != null && offer.services().containsKey(protocol)) {
        providers.add(offer);
      }
      byProtocol.compute(
          protocol, (same, old) -> providers.isEmpty() ? null : List.copyOf(providers));
    }
  }

  synchronized void clear() {
    byPeer.clear();
    byProtocol.clear();
  }
}
