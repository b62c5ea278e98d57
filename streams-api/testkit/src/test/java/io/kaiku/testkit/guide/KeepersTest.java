package io.kaiku.testkit.guide;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests the keepers of a test network. The manual quotes this class. */
@ExtendWith(KaikuExtension.class)
class KeepersTest {
  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic("orders", Codec.utf8()).durable();
  }

  @Test
  void anOrderSurvivesACrashOfItsKeeper(TestNetwork network, EventBus shop, EventBus audit) {
    String keeper = network.keepOrdered("orders");
    orders(shop).publish("tea").toCompletableFuture().join();

    network.kill(keeper);
    network.restart(keeper);

    var audited = new Inbox<String>();
    orders(audit).consumer("audit").start(audited);
    assertThat(audited.take().value()).isEqualTo("tea");
  }

  @Test
  void anOrderSurvivesTheLossOfEachDisk(TestNetwork network, EventBus shop, EventBus audit) {
    List<String> keepers = network.keep(3, "orders");
    orders(shop).publish("tea").toCompletableFuture().join();

    for (String keeper : keepers) {
      network.wipe(keeper);
      network.awaitReplicated(orders(shop));
    }

    var audited = new Inbox<String>();
    orders(audit).consumer("audit").start(audited);
    assertThat(audited.take().value()).isEqualTo("tea");
  }

  @Test
  void aSubscriptionHasCaughtUpOnlyWhenItHasHandledTheLatestEvent(TestNetwork network) {
    List<String> keepers = network.keep(3, "orders");
    DurableTopic<String> orders = orders(network.bus("shop"));
    var audited = new Inbox<String>();
    orders(network.bus("audit")).consumer("audit").start(audited);

    for (int published = 1; published <= 3; published++) {
      if (published == 3) {
        network.stop(keepers.getFirst());
      }
      orders.publish("tea").toCompletableFuture().join();
      network.awaitCaughtUp(orders, "audit");
      assertThat(audited.size()).isEqualTo(published);
    }
  }

  @Test
  void aStoreSurvivesAStopAndAKillButNotAWipe(TestNetwork network, EventBus shop) {
    String keeper = network.keep("orders");
    orders(shop).publish("tea").toCompletableFuture().join();
    // A consumer that cannot commit delays the stop of its bus.
    orders(network.restart(keeper))
        .consumer("audit")
        .start(new Inbox<>())
        .ready()
        .toCompletableFuture()
        .join();

    network.kill(keeper);

    assertThat(storedAt(network.restart(keeper))).isOne();
    assertThat(storedAt(network.wipe(keeper))).isZero();
  }

  @Test
  void aBusCanKeepATopicItselfInAStoreThatEndsWithTheNetwork(TestNetwork network) {
    EventBus shop = network.start("shop", builder -> builder.keep("orders"));
    orders(shop).publish("tea").toCompletableFuture().join();
    String setting = shop.peer().settings().get("kaiku.durable.directory");
    Path store = Path.of(ConfigFactory.parseString("path = " + setting).getString("path"));
    assertThat(store).isNotEmptyDirectory();

    network.close();

    assertThat(store.getParent()).doesNotExist();
  }

  @Test
  void invalidKeepersLeaveTheNetworkUsable(TestNetwork network) {
    assertThatThrownBy(() -> network.keep(10, "orders")).hasMessageContaining("1 to 7 keepers");
    assertThatThrownBy(network::keep).hasMessageContaining("at least one topic");
    assertThatThrownBy(() -> network.keep("orders.dead")).hasMessageContaining("reserved");

    assertThat(network.keep("eu.orders")).isEqualTo("keeper-1");
    assertThatThrownBy(() -> network.keep("eu.orders")).hasMessageContaining("already has keepers");
  }

  private static long storedAt(EventBus keeper) {
    LogStatus status = orders(keeper).status().toCompletableFuture().join();
    return status.keepers().getFirst().events();
  }
}
