package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.discovery.standby.core.StandbyRole;
import io.kaiku.kernel.access.Claim;
import io.kaiku.services.actor.OfferIndex;
import java.lang.reflect.RecordComponent;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Lists the ways in which a peer announces a role. Before you extend a list, decide which right the
 * role needs, give it a {@link Claim.Kind}, and cover that in {@code ClaimsTest}.
 */
class AnnouncementsTest {
  @Test
  void eachKindOfClaimIsMadeInOnePlace() {
    assertThat(callersOf(Claim.class, "<init>"))
        .containsExactlyInAnyOrder(
            "ServiceProtocols.serverOf",
            "ServiceProtocols.<clinit>",
            "ServiceProtocols.memberOf",
            "ServiceProtocols.replicaOf",
            "ServiceProtocols.ofWatcher",
            "DirectoryDestinations.hintOf",
            "DurableModule.keeperOf",
            "DurableModule.catalogueOf",
            "DurableModule.<clinit>")
        .hasSameSizeAs(Claim.Kind.values());
  }

  @Test
  void onlyTheMemoryOfKeepersSeesUncheckedOffers() {
    assertThat(callersOf(OfferIndex.class, "observeUnchecked"))
        .containsExactlyInAnyOrder("AnnouncedKeepers.observe", "DurabilityResolver.start");
  }

  @Test
  void theTopicsOfAnOfferOnlyCauseDialsAndSealing() {
    assertThat(callersOf(OfferIndex.class, "subscribers"))
        .containsExactlyInAnyOrder("LiveView.offers", "Audience.mayBeRemote");
  }

  @Test
  void theAnnouncementsOutsideTheDirectoryNeedOnlyAdmission() {
    assertThat(StandbyRole.values())
        .containsExactly(StandbyRole.RELAY, StandbyRole.DHT, StandbyRole.SEED);
    assertThat(PeerMetadata.class.getRecordComponents())
        .extracting(RecordComponent::getName)
        .containsExactly("peerId", "seq", "network", "dataCentre");
  }

  private static List<String> callersOf(Class<?> owner, String method) {
    return ArchitectureTest.CLASSES.get(owner).getCodeUnitAccessesToSelf().stream()
        .filter(
            call -> call.getName().equals(method) && !call.getOriginOwner().isEquivalentTo(owner))
        .map(call -> call.getOriginOwner().getSimpleName() + "." + call.getOrigin().getName())
        .toList();
  }
}
