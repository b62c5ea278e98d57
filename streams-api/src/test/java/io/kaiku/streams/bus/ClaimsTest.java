package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.Catalogues.keeperIn;
import static io.kaiku.streams.testing.TestServices.apply;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.access.Claim;
import io.kaiku.services.GatewayCalls;
import io.kaiku.streams.cluster.Replicas;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.uplink.actor.Destinations;
import java.util.EnumSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

/** Takes the right to each kind of claim away from a peer that announces it, and returns it. */
class ClaimsTest extends PolicyFixture {
  /** Another service has each right, so that the name of the announcing one decides. */
  private static final String POLICY =
      """
      admin may publish, call *
      other may keep, serve, consume *
      """;

  ClaimsTest() {
    super(POLICY);
  }

  /**
   * How a kind of claim is tested.
   *
   * @param grant the end of the policy's line that allows it
   * @param hasEffect whether another peer acts on it
   */
  private record Case(String grant, BooleanSupplier hasEffect) {}

  /** Has no default, so that a new kind does not compile until it is covered. */
  private Case caseOf(Claim.Kind kind, EventBus claimant) {
    PeerRuntime observer = admin.peer().runtime();
    DurableModule durable = observer.durable().module();
    return switch (kind) {
      case SERVER ->
          new Case(
              "serve prices",
              () ->
                  Wait.value(
                      prices(admin).request("").handle((reply, failure) -> failure == null)));
      case GATEWAY ->
          new Case(
              "serve prices", () -> !new GatewayCalls(observer.services(), 1).offers().isEmpty());
      case QUEUE_MEMBER ->
          new Case(
              "consume news as workers",
              () -> observer.services().hasOtherMembers("news", "workers"));
      case ORDERED_SUBSCRIBER ->
          new Case(
              "subscribe news",
              () ->
                  observer.protocols().destinations().routeOf("news", false)
                      != Destinations.Way.PLAIN);
      case KEEPER ->
          new Case(
              "keep orders",
              () -> admin.isDurable("orders") || durable.isKeeper("orders", claimant.peer().id()));
      case CATALOGUE ->
          new Case(
              "keep logs", () -> Boolean.TRUE.equals(Wait.value(durable.knownTopics().refresh())));
      case ORDERING_KEEPER -> new Case("keep logs", durable.catalogue()::knowsCatalogue);
      case REPLICA, WATCHER -> throw new AssertionError(kind + " has a test of its own");
    };
  }

  @Test
  void eachClaimHasAnEffectOnlyWithItsRight() throws Exception {
    apply(admin, "mode audit");
    EventBus claimant =
        network.start(
            "reports", keeperIn(directory.resolve("data")) + "durable.keep = [orders]", admin);
    var unused = prices(claimant).respond(request -> "");
    var unusedMember =
        claimant.topic("news", Codec.utf8()).consumer().group("workers").start(event -> {});

    var unusedGateway =
        new GatewayCalls(claimant.peer().runtime().services(), 1)
            .serve(call -> {}, () -> CompletableFuture.completedFuture(null));

    for (Claim.Kind kind :
        EnumSet.complementOf(EnumSet.of(Claim.Kind.REPLICA, Claim.Kind.WATCHER))) {
      Case claim = caseOf(kind, claimant);
      apply(admin, POLICY + "reports may " + claim.grant, claimant);
      Wait.until(kind + " counts with its right", claim.hasEffect);

      apply(admin, POLICY, claimant);
      assertThat(claim.hasEffect.getAsBoolean()).as("%s without its right", kind).isFalse();

      apply(admin, POLICY + "mode audit", claimant);
      Wait.until(kind + " counts in audit mode", claim.hasEffect);
    }
  }

  /**
   * Watching needs only admission, and listing oneself under the name of another service a right.
   */
  @Test
  void aReplicaIsListedOnlyWithItsRight() throws Exception {
    String granted = POLICY + "reports may consume kaiku.owners as replicas/workers";
    apply(admin, granted);
    EventBus claimant = network.start("reports", "", admin);
    EventBus watcher = network.start("nobody", "", admin, claimant);
    apply(admin, granted, claimant, watcher);

    try (Replicas own = claimant.replicas("workers").join();
        Replicas seen = watcher.replicas("workers")) {
      Wait.until("it is listed", () -> seen.reachable().size() == 1 && own.all().size() == 1);
      apply(admin, POLICY, claimant, watcher);
      Wait.until("it is no longer listed", () -> seen.reachable().isEmpty());
    }
  }

  private static RequestTopic<String, String> prices(EventBus bus) {
    return bus.requests("prices", Codec.utf8(), Codec.utf8());
  }
}
