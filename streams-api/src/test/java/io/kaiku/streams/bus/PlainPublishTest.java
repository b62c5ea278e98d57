package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.services.core.TopicFilter;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.streams.internal.spi.Audience;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.PublishGate;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * A publish without {@code durable()} stores its event on a durable topic, or fails with the cause.
 */
class PlainPublishTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;

  private static EventTopic<Integer> orders(EventBus bus) {
    return bus.topic("orders", Codec.json(Integer.class));
  }

  private EventBus catalogue() {
    return BUSES.onLoopback(
        "eu", "durable { catalogue.enabled = on, directory = \"" + directory + "\" }");
  }

  private static EventBus joining(EventBus seed) {
    return BUSES.onLoopback("eu", "", TestBuses.hostAndPort(seed));
  }

  private static List<CompletionStage<Published>> publish(EventBus bus, int first, int last) {
    return Orders.numbers(first, last).stream().map(orders(bus)::publish).toList();
  }

  @Test
  void aJobThatPublishesAndClosesAtOnceHasItsEventsStoredInOrder() {
    EventBus keeper = BUSES.onLoopback("eu", Orders.keptIn(directory));
    EventBus job = joining(joining(keeper));

    var results = publish(job, 1, 3_000);
    job.close();

    results.forEach(Wait::value);
    assertThat(Orders.replay(keeper)).isEqualTo(Orders.numbers(1, 3_000));
  }

  @Test
  void aSinkStoresItsEventsInATopicOfACatalogue() {
    EventBus keeper = catalogue();
    Wait.value(keeper.catalogue().declare(TopicDefinition.of("orders")));

    Wait.value(Source.range(1, 2_000).runWith(orders(joining(keeper)).sink(), BUSES.system()));

    assertThat(Orders.replay(keeper)).isEqualTo(Orders.numbers(1, 2_000));
  }

  @Test
  void aTopicIsStoredFromItsCreationToItsDeletion() {
    EventBus keeper = catalogue();
    EventBus shop = BUSES.onLoopback("eu", TestBuses.ADMIN, TestBuses.hostAndPort(keeper));
    assertThat(Wait.value(orders(shop).publish(0)).stored()).isEmpty();

    Wait.value(keeper.catalogue().declare(TopicDefinition.of("orders")));
    Wait.until("it is stored", () -> Wait.value(orders(shop).publish(1)).stored().isPresent());
    assertThat(Wait.value(orders(shop).publish(2))).hasToString("stored at offset 2");
    assertThat(Orders.replay(keeper)).containsExactly(1, 2);

    Wait.value(shop.catalogue().delete("orders"));
    Wait.until("it is live", () -> !Wait.value(Audience.isDurable(orders(shop).raw())));
    assertThat(Wait.value(orders(shop).publish(3)).stored()).isEmpty();
  }

  @Test
  void aDurablePublishDoesNotOvertakeAHeldEvent() {
    EventBus keeper = BUSES.onLoopback("eu", Orders.keptIn(directory));
    EventTopic<Integer> plain = orders(joining(keeper));
    DurableTopic<Integer> durable = plain.durable();
    Meta key = Meta.key("customer");

    Orders.numbers(1, 200).stream()
        .map(n -> n % 2 == 1 ? plain.publish(n, key) : durable.publish(n, key))
        .toList()
        .forEach(result -> Wait.value(result));

    assertThat(Orders.replay(keeper)).isEqualTo(Orders.numbers(1, 200));
  }

  @Test
  void aTopicThatIsCreatedAgainIsStoredAgain() {
    EventBus keeper = catalogue();
    EventBus shop = joining(keeper);
    TopicFilter none = TopicFilter.ofCatalogue(List.of());
    Wait.value(keeper.catalogue().declare(TopicDefinition.of("orders")));
    TopicFilter created =
        awaitFilter(shop, filter -> filter.mayContain(TopicFilter.Key.of("orders")));
    Wait.value(keeper.catalogue().delete("orders"));
    awaitFilter(shop, none::equals);

    // The shop publishes between the deletion and its announcement.
    announce(keeper, created, shop);
    assertThat(Wait.value(orders(shop).publish(0)).stored()).isEmpty();
    announce(keeper, none, shop);
    Wait.value(keeper.catalogue().declare(TopicDefinition.of("orders")));

    awaitFilter(shop, created::equals);
    Wait.until("it is stored", () -> Wait.value(orders(shop).publish(1)).stored().isPresent());
  }

  @Test
  @Tag("system")
  void aNewTopicOfAKeeperWithoutAFilterIsFoundWithoutAPublish() {
    EventBus keeper = catalogue();
    EventBus shop = joining(keeper);
    // The lock keeps the keeper from announcing a filter, as one of release 1.2 never does.
    synchronized (keeper.peer().runtime().durable()) {
      announce(keeper, TopicFilter.EMPTY, shop);
      Wait.until("it is cached", () -> isCachedAsLive(orders(shop)));

      Wait.value(keeper.catalogue().declare(TopicDefinition.of("orders")));

      Wait.until(
          "it is listed",
          () -> shop.peer().runtime().durableModule().knownTopics().contains("orders"));
      Wait.until("the cache is dropped", () -> !PublishGate.isKnownLive(orders(shop).raw()));
      assertThat(Wait.value(orders(shop).publish(1)).stored()).isPresent();
      awaitFilter(shop, TopicFilter::isEmpty);
    }
  }

  private static boolean isCachedAsLive(EventTopic<Integer> topic) {
    return Wait.value(topic.publish(0)).stored().isEmpty() && PublishGate.isKnownLive(topic.raw());
  }

  private static void announce(EventBus keeper, TopicFilter filter, EventBus receiver) {
    PeerRuntime runtime = keeper.peer().runtime();
    runtime.protocols().directory().announceCatalogue(runtime.handle(), filter);
    awaitFilter(receiver, filter::equals);
  }

  private static TopicFilter awaitFilter(EventBus bus, Predicate<TopicFilter> condition) {
    var offers = bus.peer().runtime().protocols().directory().index();
    return Wait.present(
        "the filter",
        () ->
            offers.possibleProvidersOf(DurableModule.catalogueOf("")).stream()
                .map(ServiceOffer::catalogue)
                .filter(condition)
                .findAny());
  }

  @Test
  void aLiveViewStoresNothingAndAPlainMessageNeedsOne() {
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
    EventTopic<Integer> orders = orders(keeper);
    List<Integer> seen = new CopyOnWriteArrayList<>();
    orders.subscribe(event -> seen.add(event.value()));

    Wait.value(orders.live().publish(1));
    Wait.value(orders.raw().live().publish(Bytes.utf8("2")));
    assertThat(Wait.failure(orders.raw().publish(Bytes.utf8("3"))))
        .isInstanceOf(KaikuException.PublishRefused.class)
        .hasMessageContaining("the topic is durable");
    Wait.value(orders(keeper).publish(4));

    Wait.until("all have arrived", () -> seen.size() == 3);
    assertThat(seen).containsExactlyInAnyOrder(1, 2, 4);
    assertThat(Orders.replay(keeper)).containsExactly(4);
  }

  @Test
  void liveEventsKeepTheirOrderAcrossTheDecision() {
    EventBus keeper = catalogue();
    List<Integer> seen = new CopyOnWriteArrayList<>();
    orders(keeper).subscribe(event -> seen.add(event.value()));

    publish(joining(keeper), 1, 5_000).forEach(Wait::value);

    Wait.until("all have arrived", () -> seen.size() == 5_000);
    assertThat(seen).isEqualTo(Orders.numbers(1, 5_000));
  }

  @Test
  void whileTheKeeperIsDownOnlyItsOwnTopicsWait() {
    EventBus keeper = catalogue();
    Wait.value(keeper.catalogue().declare(TopicDefinition.of("orders")));
    EventBus other = joining(keeper);
    EventBus shop = joining(other);
    Wait.until(
        "the keeper is announced",
        () -> shop.peer().runtime().durableModule().catalogue().knowsCatalogue());
    keeper.close();

    assertThat(Wait.value(shop.topic("news", Codec.utf8()).publish("a")).stored()).isEmpty();
    assertThat(Wait.value(Audience.isDurable(orders(shop).raw()))).isTrue();
  }

  @Test
  @Tag("system")
  void aBusWithoutAnyPeerFailsItsEventsWithTheCause() {
    EventBus gone = BUSES.onLoopback("eu", "");
    EventBus abandoned = joining(gone);
    Wait.value(orders(abandoned).publish(0));
    String goneAddress = TestBuses.hostAndPort(gone);
    gone.close();
    Wait.until(
        "it is alone",
        () -> Wait.value(abandoned.peer().peers()).stream().noneMatch(RemotePeer::connected));
    EventBus foreign = BUSES.start(EventBus.builder().network("other").listen("127.0.0.1:0"));
    EventBus closed = BUSES.onLoopback("eu", "swarm.gater.allow-peers = [" + gone.id() + "]");

    var afterLoss = orders(abandoned).publish(1);
    var mistyped = orders(BUSES.onLoopback("eu", "", goneAddress)).publish(1);
    var ofOtherNetwork = orders(joining(foreign)).publish(1);
    var refused = orders(joining(closed)).publish(1);

    assertThat(List.of(afterLoss, mistyped, ofOtherNetwork, refused))
        .allSatisfy(
            result ->
                assertThat(Wait.failure(result)).isInstanceOf(KaikuException.Unreachable.class));
    assertThat(Wait.failure(afterLoss)).hasMessageContaining("has not left this peer");
    assertThat(Wait.failure(mistyped)).hasMessageContainingAll("was not published", "refused");
    assertThat(Wait.failure(ofOtherNetwork)).hasMessageContaining("network");
    assertThat(Wait.failure(refused)).hasMessageContaining("was not published");
  }
}
