package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.ServiceRules;
import io.kaiku.streams.testing.TestServices;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The rights to lead, and to own entities and timers, most of which follow from others. */
class OwnerRightsTest extends PolicyFixture {
  private static final String POLICY =
      """
      admin   may manage *
      keeper  may keep *
      billing may serve Greeter
      billing may publish, subscribe, consume unpaid
      shop    may call Greeter
      shop    may consume unpaid
      shop    may consume kaiku.owners* as leader/shared
      """;

  private static final Scope EU = Scope.decidedIn("eu");

  interface Greeter {
    String greet();
  }

  OwnerRightsTest() {
    super(POLICY);
  }

  @Test
  void aServiceOwnsOnlyWhatItsNameOrItsRightsInclude() throws Exception {
    EventBus keeper =
        network.start("keeper", Catalogues.keeperIn(directory.resolve("events")), admin);
    EventBus billing = network.start("billing", "", keeper);
    EventBus shop = network.start("shop", "", keeper);
    TestServices.apply(admin, POLICY, keeper, billing, shop);
    Wait.value(admin.catalogue().declare(TopicDefinition.table("unpaid")));

    for (Owner allowed :
        List.of(
            billing.lead("billing.report", EU, Term::awaitEnd),
            billing.ownKeys("billing", EU, Term::awaitEnd),
            billing
                .rpc()
                .service(Greeter.class, ServiceRules.open().withScope(EU))
                .serveByKey((key, term) -> () -> key),
            billing.timers("unpaid", Codec.utf8()).onDue(timer -> {}),
            shop.lead("shared", EU, Term::awaitEnd))) {
      Wait.until("it owns something", () -> !allowed.terms().isEmpty());
    }
    assertThat(shop.rpc().clientByKey(Greeter.class).apply("tea").greet()).isEqualTo("tea");

    for (Owner denied :
        List.of(
            shop.lead("billing.report", EU, Term::awaitEnd),
            shop.lead("shopping", EU, Term::awaitEnd),
            shop.ownKeys("shared", EU, Term::awaitEnd),
            shop.timers("unpaid", Codec.utf8()).onDue(timer -> {}))) {
      assertThat(Wait.failure(denied.ended()))
          .isInstanceOfSatisfying(
              DurableException.class, e -> assertThat(e.isDenied()).as("%s", e).isTrue());
    }
  }
}
