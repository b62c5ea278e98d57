package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.TopicDefinition;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that each interface writes exactly the property of a topic that a change names. */
class TopicChangeTest {
  private record Change(String parameter, String value, UnaryOperator<TopicDefinition> inJava) {
    String option() {
      return "--"
          + parameter.replaceFirst("Ms$", "").replaceAll("[A-Z]", "-$0").toLowerCase(Locale.ROOT);
    }
  }

  private static final List<Change> CHANGES =
      List.of(
          new Change("maxAgeMs", "40d", topic -> topic.withMaxAge(Duration.ofDays(40))),
          new Change("maxBytes", "0", topic -> topic.withMaxBytes(0)),
          new Change("whenFull", "refuse", topic -> topic.withDiscardOldest(false)),
          new Change(
              "deduplicationWindowMs", "0s", topic -> topic.withDeduplicationWindow(Duration.ZERO)),
          new Change("maxEventsPerPublisher", "9", topic -> topic.withMaxEventsPerPublisher(9)),
          new Change("copies", "0", topic -> topic.withCopies(0)),
          new Change("dataCentres", "0", topic -> topic.withDataCentres(0)),
          new Change("publishers", "none", topic -> topic.withPublishers(Set.of())),
          new Change("readers", "auto", topic -> topic.withReaders(null)),
          new Change("managers", "none", topic -> topic.withManagers(Set.of())));

  /**
   * Sites cannot be taken back, and may have numbers as names. ReplicatedTopicsTest has them, and
   * TableApiTest has the settings of tables.
   */
  private static final List<String> PARAMETERS =
      TopicFormat.PARAMETERS.stream()
          .takeWhile(name -> !name.equals("table"))
          .filter(name -> !name.equals("sites"))
          .toList();

  @AutoClose private static KeeperNode node;
  private static Path token;

  /** A definition in which no property has its default. */
  private static TopicDefinition original;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    node = new KeeperNode(directory, "durable.catalogue.enabled = on", () -> "");
    token = directory.resolve("token");
    var self = Set.of(node.bus.peer().id());
    original =
        TopicDefinition.of("t")
            .withMaxAge(Duration.ofDays(30).plusMillis(1))
            .withMaxBytes((1L << 53) + 1)
            .withDiscardOldest(true)
            .withDeduplicationWindow(Duration.ofMillis(61_001))
            .withMaxEventsPerPublisher(77)
            .withCopies(1)
            .withDataCentres(1)
            .withPublishers(self)
            .withReaders(self)
            .withManagers(self);
    Wait.value(node.bus.catalogue().declare(original));
  }

  @BeforeEach
  void restore() {
    Wait.value(node.bus.catalogue().change("t", topic -> original));
  }

  @Test
  void theChangesCoverEveryProperty() {
    assertThat(CHANGES).map(Change::parameter).isEqualTo(PARAMETERS);
    assertThat(TopicDefinition.class.getMethods())
        .filteredOn(method -> method.getName().startsWith("with"))
        .filteredOn(method -> !method.getName().equals("withAutoMaxAge"))
        .hasSameSizeAs(
            TopicFormat.PARAMETERS.stream().filter(name -> !name.equals("table")).toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"java", "definition", "query", "json"})
  void aChangeLeavesTheOtherProperties(String client) {
    for (Change change : CHANGES) {
      restore();
      send(client, change);
      assertThat(current()).isEqualTo(change.inJava.apply(original)).isNotEqualTo(original);
    }
  }

  /** Each of two commands names half of the properties, because a process is slow to start. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  @Tag("system")
  void aCommandLeavesTheOtherProperties(int first) {
    List<String> arguments =
        new ArrayList<>(
            List.of(
                "topics",
                "change",
                "t",
                "--admin=" + node.uri("/"),
                "--admin-token-file=" + token));
    TopicDefinition expected = original;
    for (int i = first; i < CHANGES.size(); i += 2) {
      Change change = CHANGES.get(i);
      arguments.add(change.option() + "=" + change.value);
      expected = change.inJava.apply(expected);
    }

    assertThat(KaikuProcess.run(arguments.toArray(String[]::new)).exitCode()).isZero();
    assertThat(current()).isEqualTo(expected);
  }

  @Test
  void concurrentChangesOfDifferentPropertiesAllApply() {
    TopicDefinition expected = original;
    List<CompletableFuture<?>> running = new ArrayList<>();
    for (Change change : CHANGES) {
      String client = running.size() % 3 == 1 ? "json" : "java";
      running.add(
          CompletableFuture.runAsync(() -> send(client, change), Thread::startVirtualThread));
      expected = change.inJava.apply(expected);
    }
    running.forEach(Wait::value);

    assertThat(current()).isEqualTo(expected);
  }

  @Test
  void onlyOneOfSeveralCreationsWithDifferentSettingsSucceeds() {
    List<CompletableFuture<Integer>> running = new ArrayList<>();
    for (String age : List.of("1d", "2d", "3d", "4d")) {
      running.add(
          CompletableFuture.supplyAsync(
              () -> node.send("PUT", "/api/catalogue/raced", "maxAgeMs=" + age).statusCode(),
              Thread::startVirtualThread));
    }
    assertThat(running.stream().map(Wait::value)).containsExactlyInAnyOrder(200, 409, 409, 409);
  }

  @Test
  void aCreationDoesNotConflictWithItself() {
    String form =
        String.join(
            "&", CHANGES.stream().map(change -> change.parameter + "=" + change.value).toList());
    assertThat(node.call("PUT", "/api/catalogue/new", form).path("result").asText())
        .isEqualTo("created");
  }

  @Test
  void aDeclarationChangesNoProperty() {
    var givingMore = Set.of("maxAgeMs", "maxBytes", "whenFull");
    for (Change change : CHANGES) {
      var declared = node.bus.catalogue().declare(change.inJava.apply(TopicDefinition.of("t")));
      if (givingMore.contains(change.parameter)) {
        assertThatThrownBy(() -> Wait.value(declared)).hasMessageContaining("gives less");
      } else {
        Wait.value(declared);
      }
      assertThat(
              node.send("PUT", "/api/catalogue/t", change.parameter + "=" + change.value)
                  .statusCode())
          .isEqualTo(409);
    }
    assertThat(current()).isEqualTo(original);
  }

  @ParameterizedTest
  @ValueSource(strings = {"0.5", "-0.5", "1e-99", "1e-999", "1e30", "\"1e99999999\"", "\"NaN\""})
  void noPropertyTakesANumberThatWouldBecomeAnother(String number) {
    assertThat(PARAMETERS)
        .allSatisfy(
            name ->
                assertThat(
                        node.send("PATCH", "/api/catalogue/t", "{\"" + name + "\": " + number + "}")
                            .statusCode())
                    .isEqualTo(400));
    assertThat(current()).isEqualTo(original);
  }

  @ParameterizedTest
  @CsvSource({
    "maxAgeMs, 8.64e7, 86400000",
    "maxBytes, 9007199254740995.0, 9007199254740995",
    "deduplicationWindowMs, 1000.0, 1000",
    "maxEventsPerPublisher, 100000.0, 100000",
    "copies, 1.0, 1",
    "dataCentres, 1e0, 1"
  })
  void aWholeNumberMayBeFloatingPoint(String name, String number, long expected) {
    assertThat(
            node.call("PATCH", "/api/catalogue/t", "{\"" + name + "\": " + number + "}")
                .path(name)
                .asLong())
        .isEqualTo(expected);
  }

  private static TopicDefinition current() {
    return Wait.value(node.bus.catalogue().find("t")).orElseThrow();
  }

  private static void send(String client, Change change) {
    switch (client) {
      case "java" -> Wait.value(node.bus.catalogue().change("t", change.inJava));
      case "definition" ->
          Wait.value(
              node.bus
                  .catalogue()
                  .change("t", topic -> change.inJava.apply(TopicDefinition.of("t"))));
      case "query" ->
          node.call("PATCH", "/api/catalogue/t?" + change.parameter + "=" + change.value, "");
      case "json" ->
          node.call(
              "PATCH",
              "/api/catalogue/t",
              "{\"" + change.parameter + "\": \"" + change.value + "\"}");
      default -> throw new AssertionError(client);
    }
  }
}
