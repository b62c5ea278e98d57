package io.kaiku.architecture.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks each way to set an access list against each way to reach a topic or a service. In every
 * cell an unlisted visitor goes first, and must have achieved nothing by the time that a listed
 * visitor has succeeded with the same steps.
 */
class AccessMatrixTest {
  private static ActorSystem<Void> system;
  private static Broker kafka;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    system = ActorSystem.create(Behaviors.empty(), "access");
    kafka = new Broker(directory);
  }

  @AfterAll
  static void stop() {
    kafka.close();
    system.terminate();
  }

  @TestFactory
  @Tag("system")
  Stream<DynamicContainer> onlyListedPeersAreAdmitted(@TempDir Path directory) {
    return matrix(directory);
  }

  /** The sites run concurrently, because most of their time is spent waiting for timers. */
  private static Stream<DynamicContainer> matrix(Path directory) {
    List<CompletableFuture<DynamicContainer>> rows =
        Stream.of(ListSource.values())
            .map(
                source ->
                    CompletableFuture.supplyAsync(
                        () -> rowOf(source, directory.resolve(source.name())),
                        task -> Thread.ofPlatform().start(task)))
            .toList();
    return rows.stream().map(CompletableFuture::join);
  }

  private static DynamicContainer rowOf(ListSource source, Path directory) {
    try {
      var site = new Site(source, Files.createDirectory(directory), system, kafka);
      List<DynamicTest> cells = new ArrayList<>();
      for (Route route : Route.values()) {
        var cell = new FutureTask<>(() -> admitsOutsider(site, route));

        cell.run();

        cells.add(
            DynamicTest.dynamicTest(
                route.name(),
                () ->
                    assertThat(cell.get())
                        .as("%s admits the outsider to %s", source, route)
                        .isFalse()));
      }
      site.close();
      return DynamicContainer.dynamicContainer(source.name(), cells);
    } catch (Exception e) {
      throw new AssertionError("the site of " + source + " has failed", e);
    }
  }

  private static boolean admitsOutsider(Site site, Route route) throws Exception {
    BooleanSupplier outsider = new Attempt(site, route, site.outsider).make();
    Wait.until("the member is admitted", new Attempt(site, route, site.member).make());
    return outsider.getAsBoolean();
  }
}
