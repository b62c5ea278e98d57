package io.kaiku.services.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.services.core.TopicFilter;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OfferIndexTest {
  private static final PeerId PEER = SimPeer.numbered(1);
  private static final Claim CLAIM = new Claim(Claim.Kind.KEEPER, "/hash", "orders");

  private Authorizer authorizer = Authorizer.of(null, (denial, isEnforced) -> {});
  private final OfferIndex index = new OfferIndex(() -> authorizer);

  @ParameterizedTest
  @ValueSource(strings = {"keeper", "reports"})
  void anOfferThatPrecedesOrOutlivesItsCredentialIsAtMostPossible(String service)
      throws MalformedException {
    List<String> observed = new ArrayList<>();
    index.observeUnchecked((offer, name) -> observed.add(name));
    offer();
    assertCounts(0, 1);

    authorizer =
        Authorizer.of(Policy.parse(Bytes.utf8("keeper may keep *")), (denial, isEnforced) -> {});
    assertCounts(0, 1);

    int rightful = service.equals("keeper") ? 1 : 0;
    authorizer = authorizer.withPeers(Map.of(PEER, service), Set.of());
    assertCounts(rightful, rightful);

    authorizer = authorizer.withPeers(Map.of(), Set.of());
    assertCounts(0, rightful);
    assertThat(observed).containsExactly(null, service);
  }

  @Test
  void aLookUpIsInconclusiveUntilTheCredentialOfAProviderArrives() throws MalformedException {
    authorizer =
        Authorizer.of(Policy.parse(Bytes.utf8("keeper may keep *")), (denial, isEnforced) -> {});
    offer();
    assertThat(index.awaitCredentials(CLAIM, 1, check -> () -> {}).toCompletableFuture().join())
        .isFalse();

    List<Runnable> listeners = new ArrayList<>();
    var known =
        index.awaitCredentials(
            CLAIM,
            Long.MAX_VALUE,
            check -> {
              listeners.add(check);
              return listeners::clear;
            });
    assertThat(known).isNotDone();

    authorizer = authorizer.withPeers(Map.of(PEER, "keeper"), Set.of());
    listeners.getFirst().run();
    assertThat(known).isCompletedWithValue(true);
    assertThat(listeners).isEmpty();
  }

  private void offer() {
    index.set(
        PEER,
        new ServiceOffer(
            PEER,
            1,
            "",
            List.of(),
            Map.of("/hash", 0),
            TopicFilter.EMPTY,
            TopicFilter.EMPTY,
            Bytes.EMPTY));
  }

  private void assertCounts(int providers, int possible) {
    index.onAuthorizerChanged();
    assertThat(index.providersOf(CLAIM)).hasSize(providers);
    assertThat(index.possibleProvidersOf(CLAIM)).hasSize(possible);
    assertThat(index.denialsOf(CLAIM)).hasSize(1 - possible);
  }
}
