package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A replicated topic through the API, with a lone keeper and a service in each of two sites. */
class TopicSitesTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final TopicDefinition ORDERS = TopicDefinition.of("orders").withSites("us", "eu");

  private EventBus euKeeper;
  private EventBus eu;
  private EventBus us;

  @BeforeEach
  void start(@TempDir Path directory) {
    euKeeper = BUSES.start("eu", keeperIn(directory.resolve("eu")));
    EventBus usKeeper = BUSES.start("us", keeperIn(directory.resolve("us")), euKeeper);
    eu = BUSES.start("eu", TestBuses.ADMIN, euKeeper, usKeeper);
    us = BUSES.start("us", TestBuses.ADMIN, usKeeper, euKeeper);
    Wait.until(
        "both keepers are known",
        () ->
            Stream.of(eu, us)
                .allMatch(
                    bus ->
                        bus.peer()
                                .runtime()
                                .services()
                                .environment()
                                .directory()
                                .index()
                                .providersOf(DurableModule.catalogueOf("orders"))
                                .size()
                            == 2));
  }

  private static String keeperIn(Path directory) {
    return "kaiku.durable { catalogue { enabled = on, managers = all }, directory = "
        + ConfigUtil.quoteString(directory.toString())
        + " }";
  }

  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic("orders", Codec.utf8()).durable();
  }

  private static List<Message<String>> consume(EventBus bus, String name, Origins origins) {
    List<Message<String>> handled = new CopyOnWriteArrayList<>();
    Wait.value(orders(bus).consumer(name).origins(origins).start(handled::add).ready());
    return handled;
  }

  @Test
  void eachSiteHandlesTheOriginsThatItsSubscriptionsState() {
    Stream.of(eu, us).map(bus -> bus.catalogue().declare(ORDERS)).toList().forEach(Wait::value);
    List<Message<String>> billing = consume(us, "billing", Origins.ownSite());
    List<Message<String>> index = consume(us, "index", Origins.allSites());

    Stored created = Wait.value(orders(eu).publish("created", Meta.key("1")));
    Wait.until("us has seen it", () -> index.size() == 1);
    Wait.value(orders(us).publish("cancelled", Meta.key("1")));
    List<Message<String>> fromUs = consume(eu, "billing-us", Origins.site("us"));
    Wait.until(
        "both sites have the second",
        () -> index.size() == 2 && !billing.isEmpty() && !fromUs.isEmpty());

    assertThat(index).extracting(Message::site).containsExactly("eu", "us");
    assertThat(index.getFirst().publishedAt()).contains(created.publishedAt());
    assertThat(billing).extracting(Message::value).containsExactly("cancelled");
    assertThat(fromUs).extracting(Message::value).containsExactly("cancelled");
    assertThat(Wait.value(us.catalogue().list()))
        .singleElement()
        .extracting(TopicDefinition::sites)
        .isEqualTo(List.of("eu", "us"));
    assertThatThrownBy(() -> Wait.value(orders(eu).createSubscription("audit", Start.now())))
        .hasMessageContaining("must state its origins")
        .hasMessageContaining("correct the request");
    assertThatThrownBy(
            () ->
                Wait.value(
                    orders(eu).createSubscription("audit", Start.now(), Origins.site("ALL"))))
        .hasMessageContaining("ALL is not among its sites [eu, us]");
    assertThatThrownBy(
            () ->
                Wait.value(orders(us).createSubscription("index", Start.now(), Origins.ownSite())))
        .hasMessageContaining("handles the events of all sites");
  }

  @Test
  void aPeerThatListsTheKeepersOfItsOwnSiteManagesTheTopicInAllSites() {
    EventBus listing =
        BUSES.start(
            "eu",
            TestBuses.ADMIN + "\nkaiku.durable.topic.keepers.eu = [" + euKeeper.peer().id() + "]",
            euKeeper);

    Wait.value(listing.catalogue().declare(ORDERS));
    Wait.value(orders(listing).publish("created"));
    List<Message<String>> index = consume(us, "index", Origins.allSites());
    Wait.until("us has the event", () -> index.size() == 1);

    assertThat(Wait.value(listing.catalogue().delete("orders"))).isTrue();
    assertThat(Wait.value(us.catalogue().find("orders"))).isEmpty();
  }

  @Test
  void aSiteGoesOnWithoutTheOtherAndReportsWhatThatLacks() {
    Wait.value(eu.catalogue().declare(ORDERS));
    Wait.value(orders(us).publish("first"));
    Wait.until(
        "eu has confirmed it",
        () -> Wait.value(orders(us).status()).otherSites().getFirst().lag() == 0);
    Wait.value(euKeeper.stop());

    Stored second = Wait.value(orders(us).publish("second"));
    Wait.value(us.catalogue().declare(ORDERS));
    Wait.value(orders(us).createSubscription("billing", Start.beginning(), Origins.ownSite()));

    Wait.until(
        "the outage is reported",
        () -> Wait.value(orders(us).status()).otherSites().getFirst().problem().isPresent());
    LogStatus status = Wait.value(orders(us).status());
    assertThat(status.site()).contains("us");
    assertThat(status.otherSites())
        .singleElement()
        .returns("eu", LogStatus.Site::name)
        .returns(1L, LogStatus.Site::lag)
        .returns(Optional.of(second.publishedAt()), LogStatus.Site::oldest);
    assertThat(status.subscriptions().getFirst().origins()).contains(Origins.ownSite());
  }

  @Test
  void aTableWithAHomeSiteIsWrittenThereAndReadEverywhere() {
    TopicDefinition table = TopicDefinition.table("prices").withSites("eu", "us");
    assertThat(Orders.failureOf(eu.catalogue().declare(table)))
        .hasMessageContaining("must state a home site");
    Wait.value(us.catalogue().declare(table.withHomeSite("eu")));

    Stream.of(eu, us)
        .flatMap(
            bus -> Stream.generate(() -> Prices.of(bus).update("sold", 0, sum -> sum + 1)).limit(5))
        .toList()
        .forEach(Wait::value);
    Wait.value(Prices.of(us).put("tea", 1));
    assertThat(Wait.value(Prices.of(us).get("tea"))).map(Row::value).contains(1);
    Wait.value(euKeeper.stop());

    assertThat(Wait.value(Prices.of(us).view()).get("sold")).isEqualTo(10);
  }

  @Test
  void aTableThatEverySiteWritesTakesWritesButNoConditionsWhileASiteIsAway() {
    Wait.value(
        eu.catalogue()
            .declare(TopicDefinition.table("prices").withSites("eu", "us").withEverySiteWriting()));
    TableView<Integer> view = Wait.value(Prices.of(us).view());
    Wait.value(Prices.of(eu).put("tea", 1));
    Wait.until("us has the key", () -> view.get("tea") != null);
    Wait.value(euKeeper.stop());

    Wait.value(Prices.of(us).put("tea", 2));

    assertThat(Wait.value(Prices.of(us).get("tea"))).map(Row::value).contains(2);
    assertThat(Orders.failureOf(Prices.of(us).update("tea", 0, cents -> cents + 1)))
        .hasMessageContaining("home site");
  }

  @Test
  void deadLettersStayInTheSiteOfTheirSubscription() {
    Wait.value(eu.catalogue().declare(ORDERS));
    var attempts = new AtomicInteger();
    var unused =
        orders(us)
            .consumer("index")
            .origins(Origins.allSites())
            .retry(1, Duration.ZERO)
            .start(
                message -> {
                  if (attempts.incrementAndGet() == 1) {
                    throw new IllegalStateException("not yet");
                  }
                });
    List<Message<DeadLetter>> letters = new CopyOnWriteArrayList<>();
    var unusedLetters = orders(us).deadLetters().consumer("operator").start(letters::add);

    Wait.value(orders(eu).publish("created"));
    Wait.until("there is a dead letter", () -> !letters.isEmpty());
    Wait.value(orders(us).retryDeadLetters(List.of(letters.getFirst())));

    Wait.until("it is retried", () -> attempts.get() == 2);
    assertThat(Wait.value(orders(eu).deadLetters().status()).lastOffset()).isZero();
  }

  @Test
  void aRunningPeerKeepsItsSiteWhenTheTopicGetsSitesAndAnotherNamesOne() {
    Wait.value(eu.catalogue().declare(TopicDefinition.of("orders")));
    Wait.value(orders(us).publish("before"));

    assertThat(Wait.value(eu.catalogue().change("orders", topic -> ORDERS)).sites())
        .containsExactly("eu", "us");

    assertThat(Wait.value(orders(us).status()).site()).contains("eu");
    EventBus guest = BUSES.start("ap", "kaiku.durable.site = us", us);
    List<Message<String>> index = consume(guest, "index", Origins.allSites());
    Wait.until("the new site has the earlier event", () -> !index.isEmpty());
    assertThat(index.getFirst().site()).isEqualTo("eu");
    assertThat(Wait.value(orders(guest).status()).site()).contains("us");
  }

  @Test
  void invalidSitesAreRefusedWithTheirCause() {
    assertThatThrownBy(() -> ORDERS.withSites()).hasMessageContaining("1 to 16 sites");
    assertThatThrownBy(() -> ORDERS.withSites("eu", "")).hasMessageContaining("1 to 64 bytes");
    assertThatThrownBy(() -> Origins.parse(" ")).hasMessageContaining("use all, own or the name");
    assertThatThrownBy(() -> Wait.value(eu.catalogue().declare(ORDERS.withSites("eu", "sa"))))
        .hasMessageContaining("the data centre sa")
        .hasMessageContaining("[eu, us]");
    assertThatThrownBy(
            () ->
                Wait.value(
                    eu.catalogue()
                        .declare(TopicDefinition.of("mail.postbox").withSites("eu", "us"))))
        .hasMessageContaining("it is a postbox");
    assertThat(Wait.value(eu.catalogue().list())).isEmpty();
    assertThat(Stream.of(Origins.allSites(), Origins.ownSite(), Origins.site("all")))
        .allMatch(origins -> Origins.parse(origins.toString()).equals(origins))
        .doesNotHaveDuplicates();
  }
}
