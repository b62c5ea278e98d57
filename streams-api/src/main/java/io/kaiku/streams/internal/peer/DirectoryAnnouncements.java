package io.kaiku.streams.internal.peer;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.core.Offer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Finds keepers in the service directory. Thread-safe. */
final class DirectoryAnnouncements implements DurableModule.Announcements {
  private static final int MAX_TOPICS = 16_384;

  private final DirectoryModule directory;
  private final AnnouncedKeepers keepers = new AnnouncedKeepers(MAX_TOPICS);

  DirectoryAnnouncements(DirectoryModule directory, boolean remembersKeepers) {
    this.directory = directory;
    if (remembersKeepers) {
      directory.observeOffers(keepers::onOffer);
    }
  }

  @Override
  public Map<PeerId, List<Multiaddr>> providersOf(String service) {
    Map<PeerId, List<Multiaddr>> providers = new LinkedHashMap<>();
    directory
        .index()
        .providersOf(service)
        .forEach(offer -> providers.put(offer.peer(), offer.addresses()));
    return providers;
  }

  @Override
  public @Nullable PeerId lastProviderOf(String service) {
    List<Offer> offers = directory.index().providersOf(service);
    return offers.isEmpty()
        ? keepers.onMissing(service, System.currentTimeMillis())
        : offers.getFirst().peer();
  }
}
