package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Verdict;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Checks where the access lists of a durable topic come from, and which peers enforce them. */
@ResourceLock(CapturedLog.LOCK)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DurableAccessTest {
  @AutoClose private final TestBuses buses = new TestBuses();
  private static final Codec<Integer> CODEC = Codec.json(Integer.class);
  private static final String FORWARDING = "durable.topic.forward-live = on\n";

  @TempDir private Path directory;

  @AfterEach
  void stop() {
    buses.stopAll();
  }

  private EventBus keeper(String settings, EventBus... neighbours) {
    return buses.start("eu", Orders.keptIn(directory) + settings, neighbours);
  }

  private static Set<PeerId> ids(EventBus... buses) {
    return Stream.of(buses).map(bus -> bus.peer().id()).collect(Collectors.toSet());
  }

  private static String list(String key, EventBus... buses) {
    return key + " = " + ids(buses).stream().map(id -> "\"" + id + "\"").toList() + "\n";
  }

  private static TopicRules only(EventBus... buses) {
    return TopicRules.signed().withPublishers(ids(buses)).withSubscribers(ids(buses));
  }

  private static DurableTopic<Integer> open(EventBus bus, TopicRules rules) {
    return bus.topic("orders", CODEC, rules).durable();
  }

  private static void assertExcluded(EventBus bus) {
    DurableTopic<Integer> orders = Orders.of(bus);
    assertThat(
            Stream.of(
                orders.publish(99),
                orders.replay(Start.beginning()).forEach(message -> {}),
                orders.deadLetters().replay(Start.beginning()).forEach(message -> {}),
                orders.createSubscription("spy", Start.beginning())))
        .allSatisfy(
            stage -> assertThat(Orders.failureOf(stage)).hasMessageContaining("access list"));
  }

  @Test
  void listsInCodeOutlastARestartOfTheKeeperUntilOtherRulesReplaceThem() {
    EventBus outsider = buses.start("eu", "");
    EventBus before = keeper("", outsider);
    Wait.value(open(before, only(before)).publish(1));
    assertExcluded(outsider);
    Wait.value(before.stop());

    EventBus after = keeper("", outsider);
    assertExcluded(outsider);
    assertThat(Orders.replay(after)).containsExactly(1);
    assertExcluded(outsider);

    var unused = open(after, TopicRules.signed());
    assertThat(Orders.replay(outsider)).containsExactly(1);
  }

  @Test
  void aListOfReadersWithholdsTheLiveCopiesOfStoredEvents() {
    EventBus outsider = buses.start("eu", "");
    EventBus shop = buses.start("eu", "", outsider);
    EventBus keeper = keeper(list("durable.topics.orders.readers", shop), shop);
    List<Integer> seen = new CopyOnWriteArrayList<>();
    Orders.of(outsider).live().subscribe(event -> seen.add(event.value()));
    Wait.value(shop.peer().topic("orders").ready(1, Wait.TIMEOUT));

    Orders.publish(shop, 1, 1);
    Wait.value(Orders.of(shop).live().live().publish(2));

    Wait.until("the live event has arrived", () -> seen.contains(2));
    assertThat(seen).as("with the keeper %s", keeper.id()).containsExactly(2);
  }

  @Test
  void aStoredEventThatTheValidatorDropsReachesNoHandler() {
    EventBus keeper = keeper("");
    Orders.publish(keeper, 1, 3);
    DurableTopic<Integer> orders =
        open(
            buses.start("eu", "", keeper),
            TopicRules.signed()
                .withValidator(
                    message ->
                        CompletableFuture.completedStage(
                            message.data().utf8().equals("2") ? Verdict.REJECT : Verdict.ACCEPT)));
    List<Integer> handled = new CopyOnWriteArrayList<>();
    List<String> unreadable = new CopyOnWriteArrayList<>();

    Wait.value(orders.createSubscription("billing", Start.beginning()));
    var unused = orders.consumer("billing").start(message -> handled.add(message.value()));
    Wait.until("the later event is handled", () -> handled.contains(3));
    Wait.until("there is a dead letter", () -> !Orders.messagesOf(orders.deadLetters()).isEmpty());

    assertThat(handled).containsExactly(1, 3);
    assertThat(Orders.messagesOf(orders.deadLetters()).getFirst().value().reason())
        .contains("validator");
    assertThat(
            Orders.valuesOf(
                orders
                    .replay(Start.beginning())
                    .onUnreadable(event -> unreadable.add(event.bytes().utf8()))))
        .containsExactly(1, 3);
    assertThat(unreadable).containsExactly("2");
  }

  @Test
  void aReadThatWaitsAtTheKeeperEndsWhenAListExcludesIt() {
    EventBus keeper = keeper("");
    List<Integer> seen = new CopyOnWriteArrayList<>();
    var following =
        Orders.of(buses.start("eu", "", keeper))
            .replay(Start.beginning())
            .following()
            .forEach(message -> seen.add(message.value()));
    Orders.publish(keeper, 1, 1);
    Wait.until("the replay has caught up", () -> !seen.isEmpty());

    Wait.value(open(keeper, only(keeper)).publish(2));

    assertThat(Orders.failureOf(following)).hasMessageContaining("access list");
    assertThat(seen).containsExactly(1);
  }

  @Test
  void aListInTheSettingsLeavesTheOtherListInCodeInEffect() {
    EventBus writer = buses.start("eu", "");
    EventBus keeper = keeper(list("streams.topics.orders.publishers", writer), writer);
    var unused = open(keeper, only(keeper));

    Orders.publish(writer, 1, 1);

    assertThat(keeper.peer().runtime().durable().pubSub().topicConfig("orders").access())
        .isEqualTo(new TopicAccess(ids(writer), ids(keeper)));
    assertThat(Orders.replay(keeper)).containsExactly(1);
    assertThat(Orders.failureOf(Orders.of(writer).status())).hasMessageContaining("access list");
  }

  @Test
  @Tag("system")
  void aRestrictedTopicAcceptsOnlyAKeeperThatAListOrTheSettingNames() {
    EventBus keeper = keeper("");
    EventBus wary = buses.start("eu", "", keeper);
    EventBus naming = buses.start("eu", "", keeper);
    EventBus configured = buses.start("eu", list("durable.topics.orders.keepers", keeper), keeper);

    var refused = open(wary, TopicRules.signed().withPublishers(ids(wary))).publish(1);
    var unread = Orders.of(wary).replay(Start.beginning()).forEach(message -> {});
    Wait.value(open(naming, TopicRules.signed().withPublishers(ids(naming, keeper))).publish(2));
    Wait.value(open(configured, TopicRules.signed().withPublishers(ids(configured))).publish(3));

    assertThat(List.of(refused, unread))
        .allSatisfy(
            stage ->
                assertThat(Orders.failureOf(stage))
                    .hasMessageContainingAll(keeper.id(), "kaiku.durable.topics.orders.keepers"));
    assertThat(Orders.replay(keeper)).containsExactlyInAnyOrder(2, 3);
  }

  @Test
  void aRunningPublisherLeavesAKeeperThatItsNewListsDoNotName() {
    EventBus keeper = keeper("");
    EventBus shop = buses.start("eu", "", keeper);
    Orders.publish(shop, 1, 1);

    assertThat(Orders.failureOf(open(shop, only(shop)).publish(2)))
        .hasMessageContainingAll(keeper.id(), "kaiku.durable.topics.orders.keepers");
    assertThat(Orders.replay(keeper)).containsExactly(1);
  }

  @Test
  void aPublisherWithholdsRestrictedEventsFromAKeeperThatLetsEveryPeerRead() {
    EventBus keeper = keeper("");
    EventBus shop = buses.start("eu", "", keeper);
    DurableTopic<Integer> orders = open(shop, only(shop, keeper));

    assertThat(Orders.failureOf(orders.publish(1)))
        .isInstanceOf(DurableException.NotStored.class)
        .hasMessageContainingAll(keeper.id(), "kaiku.streams.topics.orders.subscribers");

    var unused = open(keeper, only(shop, keeper));
    Wait.until(
        "the publisher has learned of the list",
        () -> Wait.value(orders.publish(2).handle((stored, failure) -> failure == null)));
    assertThat(Orders.replay(keeper)).containsExactly(2);
  }

  @Test
  void readersReportTheEventsOfAnAuthorThatWasNeverListed() {
    EventBus keeper = keeper("");
    EventBus outsider = buses.start("eu", "", keeper);
    Orders.publish(outsider, 1, 1);
    DurableTopic<Integer> orders = open(keeper, only(keeper));
    Wait.value(orders.publish(2));

    assertThat(Orders.failureOf(orders.replay(Start.beginning()).forEach(message -> {})))
        .hasMessageContainingAll(outsider.id(), "not among the publishers")
        .hasMessageNotContaining("the codec failed");
    List<String> rejected = new ArrayList<>();
    assertThat(
            Orders.valuesOf(
                orders.replay(Start.beginning()).onUnreadable(event -> rejected.add(event.from()))))
        .containsExactly(2);
    assertThat(rejected).containsExactly(outsider.id());

    List<Integer> handled = new CopyOnWriteArrayList<>();
    var letter = new CompletableFuture<DeadLetter>();
    orders.consumer("billing").start(message -> handled.add(message.value()));
    orders.deadLetters("billing").start(message -> letter.complete(message.value()));
    assertThat(Wait.value(letter).reason()).contains(outsider.id(), "not among the publishers");
    Wait.until("the listed author's event is handled", () -> !handled.isEmpty());
    assertThat(handled).containsExactly(2);
  }

  @Test
  void theHistoryOfARemovedPublisherStaysReadable() {
    EventBus retired = buses.start("eu", "");
    EventBus reader = buses.start("eu", "");
    EventBus keeper = keeper(list("streams.topics.orders.publishers", retired), retired);
    Orders.publish(retired, 1, 1);
    for (int restart = 0; restart < 2; restart++) {
      Wait.value(keeper.stop());
      keeper = keeper(list("streams.topics.orders.publishers", keeper), reader);
    }

    var unused = open(reader, TopicRules.signed().withPublishers(ids(keeper)));

    assertThat(Orders.replay(reader)).containsExactly(1);
  }

  /** Starts a bus that no peer can dial. */
  private EventBus behind(EventBus keeper) {
    EventBusBuilder builder =
        EventBus.builder().listen().seeds(keeper.peer().addresses().getFirst().toString());
    builder.peer().system(buses.system());
    return builder.startBlocking();
  }

  @Test
  void aKeeperWithOtherReadersAndOneThatMayNotForwardAreReported() {
    EventBus shop = buses.start("eu", "");
    EventBus outsider = buses.start("eu", "");
    try (var log = new CapturedLog()) {
      EventBus keeper =
          keeper(FORWARDING + list("streams.topics.orders.subscribers", shop, outsider), shop);
      Wait.value(open(shop, only(shop, keeper)).publish(1));
      var unused = shop.peer().topic("orders").join();

      log.awaitLine(keeper.id(), "another list of readers for topic orders");
      log.awaitLine(keeper.id(), "forward-live has no effect");
    }
  }

  @Test
  void aListedKeeperWithoutTheListWarnsInsteadOfForwarding() {
    EventBus keeper = keeper("");
    try (var log = new CapturedLog();
        EventBus shop = behind(keeper);
        EventBus outsider = behind(keeper)) {
      EventTopic<Integer> restricted = shop.topic("orders", CODEC, only(shop, keeper));
      var unused = outsider.peer().topic("orders").join();
      Topic kept = keeper.peer().topic("orders");

      Wait.until(
          "the keeper has reacted",
          () ->
              kept.peers().joined()
                  || log.lines().stream()
                      .anyMatch(
                          line ->
                              line.contains(outsider.id())
                                  && line.contains("orders.forward-live")));

      assertThat(kept.peers().joined()).isFalse();
      assertThat(Wait.value(restricted.live().publish(1)).received()).isEmpty();
    }
  }

  @Test
  void aKeeperForwardsLiveEventsForAsLongAsANeighbourSubscribes() {
    EventBus keeper = keeper(FORWARDING);
    try (EventBus shop = behind(keeper);
        EventBus screen = behind(keeper)) {
      List<Integer> seen = new CopyOnWriteArrayList<>();
      var subscription = Orders.of(screen).live().subscribe(event -> seen.add(event.value()));

      Orders.publish(shop, 1, 20);

      Wait.until("all events have arrived", () -> seen.size() == 20);
      assertThat(seen).isEqualTo(Orders.numbers(1, 20));
      subscription.close();
      Wait.until("the keeper has left", () -> !keeper.peer().topic("orders").peers().joined());
    }
  }

  @Test
  void keepersDoNotKeepEachOtherInTheLiveTopic() {
    EventBus first = keeper(FORWARDING);
    EventBus second =
        buses.start("eu", Orders.keptIn(directory.resolve("second")) + FORWARDING, first);
    var joined = buses.start("eu", "", first, second).peer().topic("orders").join();
    List<Topic> topics = List.of(first.peer().topic("orders"), second.peer().topic("orders"));
    topics.forEach(topic -> Wait.value(topic.ready(2, Wait.TIMEOUT)));
    Wait.until(
        "the keepers know each other",
        () -> first.peer().runtime().durableModule().isKeeper("orders", second.peer().id()));

    joined.close();

    Wait.until("both have left", () -> topics.stream().noneMatch(topic -> topic.peers().joined()));
  }

  @Test
  void aRestartedKeeperForwardsNothingBeforeItHasItsListOfSubscribersAgain() {
    EventBus before = keeper("");
    Wait.value(open(before, only(before)).publish(1));
    Wait.value(before.stop());
    EventBus keeper = keeper(FORWARDING + "durable.keep = [orders, news]");
    EventBus screen = buses.start("eu", "", keeper);

    var unused = screen.peer().topic("orders").join();
    unused = screen.peer().topic("news").join();
    Wait.value(screen.topic("news", CODEC).ready());
    assertThat(keeper.peer().topic("orders").peers().joined()).isFalse();

    var unusedTopic = open(keeper, only(keeper, screen));
    Wait.value(screen.topic("orders", CODEC).ready());
  }
}
