package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class KeeperFinderTest {
  private static final PeerId STRANGER = SimPeer.numbered(1);
  private static final PeerId LISTED = SimPeer.numbered(2);

  @Test
  void aClientWaitsOnlyForTheCredentialOfAKeeperThatItWouldUse() {
    assertThat(awaitedWith("")).containsExactly(STRANGER);
    assertThat(awaitedWith("topic.keepers.eu = " + List.of(LISTED))).isEmpty();
    assertThat(awaitedWith("topic.readers = " + List.of(LISTED))).isEmpty();
  }

  private static List<PeerId> awaitedWith(String hocon) {
    var settings =
        new DurableSettings(
            ConfigFactory.parseString(hocon)
                .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.durable")),
            Optional.empty());
    var lists = new TopicLists(settings, List.of());
    lists.setAuthorizer(() -> Authorizer.of(null, (denial, isEnforced) -> {}));
    return new KeeperFinder(settings, new Unidentified(), List.of(), lists, SimPeer.numbered(0))
        .trustFor("orders", (keeper, enforcement) -> {}, null)
        .undecided();
  }

  /** A peer without a known credential announces every role. */
  private static final class Unidentified implements DurableModule.Announcements {
    @Override
    public Map<PeerId, List<Multiaddr>> providersOf(Claim claim) {
      return Map.of();
    }

    @Override
    public Map<PeerId, List<Multiaddr>> possibleProvidersOf(Claim claim) {
      return Map.of(STRANGER, List.of());
    }

    @Override
    public List<PeerId> providersIn(String dataCentre, Claim claim) {
      return List.of();
    }

    @Override
    public List<Denial> denialsOf(Claim claim) {
      return List.of();
    }

    @Override
    public PeerId lastKeeperOf(String topic) {
      return STRANGER;
    }
  }
}
