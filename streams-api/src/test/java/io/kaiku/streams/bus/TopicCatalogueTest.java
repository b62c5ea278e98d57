package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Manages topics at run time. The tests share buses, and each has its own topics. */
@ResourceLock(CapturedLog.LOCK)
class TopicCatalogueTest {
  private static final TestBuses BUSES = new TestBuses();
  private static final Duration MONTH = Duration.ofDays(30);
  private static EventBus keeper;
  private static EventBus manager;
  private static EventBus outsider;
  private static TopicCatalogue catalogue;

  @BeforeAll
  static void start(@TempDir Path directory) {
    manager = BUSES.start("eu", TestBuses.ADMIN + "kaiku.durable.topic.max-age = 2d");
    EventBusBuilder builder =
        EventBus.builder()
            .listen("/memory/0")
            .dataFolder(directory)
            .keepOrdered("fixed")
            .keepOrdered()
            .config("kaiku.durable.topics.configured.max-age = 30d")
            .config("kaiku.durable.catalogue.managers = [\"" + manager.id() + "\"]");
    builder.peer().system(BUSES.system());
    keeper = builder.startBlocking();
    Wait.value(manager.peer().connect(keeper.peer().addresses().getFirst()));
    outsider = BUSES.start("eu", "", keeper);
    catalogue = manager.catalogue();
  }

  @AfterAll
  static void close() {
    keeper.close();
    BUSES.close();
  }

  private static TopicDefinition find(String name) {
    return Wait.value(catalogue.find(name)).orElseThrow();
  }

  private static DurableTopic<String> open(EventBus bus, String name) {
    return bus.topic(name, Codec.utf8()).durable();
  }

  private static void assertRefused(CompletionStage<?> stage, boolean isDenied, String text) {
    assertThat(Orders.failureOf(stage))
        .hasMessageContaining(text)
        .isInstanceOfSatisfying(
            DurableException.Refused.class,
            refused -> assertThat(refused.isDenied()).isEqualTo(isDenied));
  }

  @Test
  void concurrentDeclarationsCreateOneTopicWithEveryProperty() {
    TopicDefinition all =
        TopicDefinition.of("all")
            .withMaxAge(MONTH)
            .withMaxBytes(1 << 30)
            .withDiscardOldest(true)
            .withMaxEventsPerPublisher(9)
            .withDeduplicationWindow(Duration.ofMinutes(9))
            .withCopies(1)
            .withDataCentres(1)
            .withPublishers(Set.of(manager.peer().id()))
            .withReaders(Set.of(outsider.peer().id(), keeper.peer().id()))
            .withManagers(Set.of());
    try (var log = new CapturedLog()) {
      Stream.of(manager, keeper, manager)
          .map(bus -> bus.catalogue().declare(all))
          .toList()
          .forEach(Wait::value);
      Wait.value(outsider.catalogue().declare(all));
      assertThat(log.lines()).noneMatch(line -> line.contains("topic all differs"));
    }

    assertThat(Wait.value(catalogue.list()))
        .containsOnlyOnce(all)
        .map(TopicDefinition::name)
        .contains("fixed")
        .doesNotContain("unordered")
        .isSorted();
    assertThat(Wait.value(outsider.catalogue().find("all")).orElseThrow().readers())
        .contains(Set.of(outsider.peer().id()));
  }

  @Test
  void unstatedPropertiesComeFromTheSettingsOfTheKeeper() {
    TopicDefinition plain = TopicDefinition.of("plain");
    Wait.value(catalogue.declare(plain));
    Wait.value(catalogue.declare(TopicDefinition.of("configured")));

    assertThat(find("plain").differencesFrom(plain, manager.peer().id())).isEmpty();
    assertThat(find("configured").maxAge()).isEqualTo(MONTH);
  }

  @Test
  void aRolledBackDeclarationWarnsAndChangesNothing() {
    TopicDefinition earlier =
        TopicDefinition.of("rolled")
            .withMaxAge(Duration.ofHours(1))
            .withReaders(Set.of(outsider.peer().id()));
    Wait.value(catalogue.declare(earlier));
    TopicDefinition later =
        Wait.value(
            catalogue.change(
                "rolled",
                topic -> topic.withMaxAge(MONTH).withReaders(Set.of(keeper.peer().id()))));

    try (var log = new CapturedLog()) {
      Wait.value(catalogue.declare(earlier));
      log.awaitLine(
          "topic rolled differs",
          "max-age is PT720H instead of PT1H",
          "readers is [" + keeper.id());
    }
    assertRefused(
        catalogue.declare(earlier.withPublishers(Set.of())),
        false,
        "without the declared list of publishers");
    assertThat(find("rolled")).isEqualTo(later);
  }

  @Test
  void aDeclarationFailsIfTheTopicGivesLess() {
    TopicDefinition topic = TopicDefinition.of("modest");
    Wait.value(
        catalogue.declare(
            topic
                .withMaxAge(Duration.ofDays(7))
                .withMaxBytes(1 << 20)
                .withDiscardOldest(true)
                .withMaxEventsPerPublisher(9)));

    Map.of(
            "max-age is PT168H instead of PT720H", topic.withMaxAge(MONTH),
            "max-age is PT168H instead of auto", topic.withAutoMaxAge(),
            "max-bytes is 1048576 instead of 0", topic.withMaxBytes(0),
            "discard-oldest is true", topic.withDiscardOldest(false),
            "max-events-per-publisher is 9", topic.withMaxEventsPerPublisher(10),
            "deduplication-window is PT2M", topic.withDeduplicationWindow(Duration.ofHours(1)),
            "copies is 0", topic.withCopies(2))
        .forEach((text, wanted) -> assertRefused(catalogue.declare(wanted), false, text));
  }

  @Test
  void aStatedWeekDiffersFromTheDefault() {
    Duration week = Duration.ofDays(7);
    Wait.value(catalogue.declare(TopicDefinition.of("week")));
    assertThat(find("week"))
        .returns(week, TopicDefinition::maxAge)
        .matches(TopicDefinition::autoMaxAge);

    Wait.value(catalogue.change("week", topic -> topic.withMaxAge(week)));
    Wait.value(catalogue.change("week", topic -> topic.withCopies(1)));
    assertThat(Wait.value(open(manager, "week").status()))
        .returns(week, LogStatus::maxAge)
        .returns(false, LogStatus::autoMaxAge);

    assertThat(Wait.value(catalogue.change("week", TopicDefinition::withAutoMaxAge)))
        .matches(TopicDefinition::autoMaxAge);
  }

  @Test
  void concurrentChangesAreAllApplied() {
    Wait.value(catalogue.declare(TopicDefinition.of("raced").withMaxAge(MONTH)));

    Stream.of(manager, keeper, manager)
        .map(
            bus ->
                bus.catalogue()
                    .change(
                        "raced",
                        topic -> topic.withReaders(with(topic.readers().orElse(Set.of()), bus))))
        .toList()
        .forEach(Wait::value);
    Wait.value(catalogue.change("raced", topic -> TopicDefinition.of("raced").withCopies(1)));

    assertThat(find("raced"))
        .returns(
            Optional.of(Set.of(manager.peer().id(), keeper.peer().id())), TopicDefinition::readers)
        .returns(1, TopicDefinition::copies)
        .returns(MONTH, TopicDefinition::maxAge);
  }

  private static Set<PeerId> with(Set<PeerId> peers, EventBus added) {
    return Stream.concat(peers.stream(), Stream.of(added.peer().id())).collect(Collectors.toSet());
  }

  @Test
  void declaredListsAreEnforcedUntilAChangeRemovesThem() {
    Set<PeerId> listed = Set.of(manager.peer().id());
    Wait.value(
        catalogue.declare(TopicDefinition.of("secret").withPublishers(listed).withReaders(listed)));
    Wait.value(open(manager, "secret").publish("plan"));
    DurableTopic<String> spied = open(outsider, "secret");

    assertThat(
            List.of(
                spied.publish("forged"),
                spied.replay(Start.beginning()).forEach(message -> {}),
                spied.deadLetters().replay(Start.beginning()).forEach(message -> {}),
                spied.createSubscription("spy", Start.now())))
        .allSatisfy(
            stage -> assertThat(Orders.failureOf(stage)).hasMessageContaining("access list"));

    Wait.value(catalogue.change("secret", topic -> topic.withReaders(null)));
    assertThat(Orders.messagesOf(spied)).map(Message::value).containsExactly("plan");
  }

  @Test
  void aRecreatedTopicInheritsNothing() {
    DurableTopic<String> topic = open(manager, "reborn");
    for (String event : List.of("old", "new")) {
      Wait.value(catalogue.declare(TopicDefinition.of("reborn")));
      assertThat(Wait.value(topic.publish(event, Meta.none().eventId("same"))).offset()).isOne();
      assertThat(Orders.messagesOf(topic)).map(Message::value).containsExactly(event);
      assertThat(Wait.value(topic.status()).subscriptions()).isEmpty();
      Wait.value(topic.createSubscription("audit", Start.now()));
      assertThat(Wait.value(catalogue.delete("reborn"))).isTrue();
    }

    assertThat(Wait.value(catalogue.delete("reborn"))).isFalse();
    assertThat(Wait.value(catalogue.find("reborn"))).isEmpty();
    assertThat(Orders.failureOf(catalogue.change("reborn", same -> same)))
        .isInstanceOf(DurableException.NoTopic.class);
  }

  @Test
  void onlyManagersCreateChangeAndDelete() {
    Wait.value(catalogue.declare(TopicDefinition.of("guarded")));
    TopicCatalogue denied = outsider.catalogue();

    assertRefused(denied.declare(TopicDefinition.of("own")), true, "catalogue.managers");
    Stream.of(denied.change("guarded", topic -> topic.withMaxAge(MONTH)), denied.delete("guarded"))
        .forEach(stage -> assertRefused(stage, true, "lacks 'member may manage guarded'"));
  }

  @Test
  void theTopicsOfTheSettingsCanOnlyBeDeclared() {
    Wait.value(catalogue.declare(TopicDefinition.of("fixed")));
    assertRefused(catalogue.delete("fixed"), false, "in the settings of its keepers");
  }

  @Test
  void invalidDefinitionsAreRejectedWithTheirCause() {
    TopicDefinition topic = TopicDefinition.of("invalid");

    assertThatThrownBy(() -> TopicDefinition.of("orders.dead")).hasMessageContaining("reserved");
    assertThatThrownBy(() -> topic.withMaxAge(Duration.ofMinutes(59)))
        .hasMessageContaining("at least an hour");
    assertThatThrownBy(() -> topic.withMaxBytes(-1)).hasMessageContaining("max-bytes");
    assertThat(Orders.failureOf(catalogue.declare(topic.withDeduplicationWindow(MONTH))))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("at most the max-age");
    assertThat(Orders.failureOf(catalogue.change("fixed", old -> topic)))
        .hasMessageContaining("cannot be renamed");
    assertRefused(catalogue.declare(topic.withCopies(2)), false, "requires 2 copies");
  }

  @Test
  @Tag("long")
  void aServiceDeclaresHundredsOfTopicsAtOnce() {
    List<String> names = Orders.numbers(1, 300).stream().map(number -> "many" + number).toList();
    for (int start = 0; start < 2; start++) {
      names.stream().map(TopicDefinition::of).map(catalogue::declare).toList().forEach(Wait::value);
    }

    assertThat(Wait.value(catalogue.list())).map(TopicDefinition::name).containsAll(names);
    assertThat(Wait.value(open(outsider, names.getLast()).publish("tea")).offset()).isOne();
  }
}
