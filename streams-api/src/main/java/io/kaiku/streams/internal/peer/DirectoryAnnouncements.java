package io.kaiku.streams.internal.peer;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.core.ServiceOffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Finds keepers in the service directory. Thread-safe. */
final class DirectoryAnnouncements implements DurableModule.Announcements {
  private static final int MAX_TOPICS = 16_384;

  private final DirectoryModule directory;
  private final AnnouncedKeepers keepers = new AnnouncedKeepers(MAX_TOPICS);

  DirectoryAnnouncements(DirectoryModule directory) {
    this.directory = directory;
    keepers.observe(directory.index());
  }

  @Override
  public Map<PeerId, List<Multiaddr>> providersOf(Claim claim) {
    return addressesOf(directory.index().providersOf(claim));
  }

  @Override
  public Map<PeerId, List<Multiaddr>> possibleProvidersOf(Claim claim) {
    return addressesOf(directory.index().possibleProvidersOf(claim));
  }

  @Override
  public List<PeerId> providersIn(String dataCentre, Claim claim) {
    return directory.index().providersOf(claim).stream()
        .filter(offer -> offer.dataCentre().equals(dataCentre))
        .map(ServiceOffer::peer)
        .toList();
  }

  private static Map<PeerId, List<Multiaddr>> addressesOf(List<ServiceOffer> offers) {
    Map<PeerId, List<Multiaddr>> providers = new LinkedHashMap<>();
    offers.forEach(offer -> providers.put(offer.peer(), offer.addresses()));
    return providers;
  }

  @Override
  public List<Denial> denialsOf(Claim claim) {
    return directory.index().denialsOf(claim);
  }

  @Override
  public @Nullable PeerId lastKeeperOf(String topic) {
    Claim claim = DurableModule.keeperOf(topic);
    List<ServiceOffer> offers = directory.index().possibleProvidersOf(claim);
    return offers.isEmpty()
        ? keepers.onMissing(claim, directory.authorizer(), System.currentTimeMillis())
        : offers.getFirst().peer();
  }
}
