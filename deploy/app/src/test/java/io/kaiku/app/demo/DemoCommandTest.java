package io.kaiku.app.demo;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the demo with its child processes. */
@Tag("system")
class DemoCommandTest {
  private static final int CHILDREN = 6;

  @Test
  void printsOneJsonDocumentAndMissesNothing() {
    var demo = KaikuProcess.run("demo", "--seconds", "2", "--rate", "50", "--json");

    assertThat(demo.lines())
        .singleElement()
        .asString()
        .matches(
            "\\{\"dataCentres\":3,\"peers\":6,\"published\":\\d+,\"expected\":\\d+,\"delivered\":\\d+,"
                + "\"missed\":0,\"p50Millis\":[\\d.]+,\"p99Millis\":[\\d.]+,"
                + "\"lost\":0,\"duplicated\":0,\"reordered\":0,\"warmedUp\":false,\"leftOut\":0}");
    var document = demo.events().getFirst();
    assertThat(document.path("published").asLong()).isPositive();
    assertThat(document.path("expected").asLong())
        .as("two recipients per event at first, and five in the end")
        .isBetween(2 * document.path("published").asLong(), 5 * document.path("published").asLong())
        .isEqualTo(document.path("delivered").asLong());
    assertThat(demo.exitCode()).isZero();
    assertThat(demo.stderr()).isEmpty();
  }

  @Test
  @Tag("long")
  void aKilledConsumerCatchesUp() {
    var demo = KaikuProcess.run("demo", "--seconds", "15", "--rate", "10", "--json");

    var durable = demo.events().getFirst().path("durable");
    assertThat(durable.path("missed").asLong(-1)).isZero();
    assertThat(durable.path("receivedAfterRestart").asLong())
        .isBetween((long) CatchUpDemo.EVENTS_WHILE_DOWN, durable.path("stored").asLong() - 1);
    assertThat(demo.exitCode()).isZero();
    assertThat(demo.stderr()).isEmpty();
  }

  @Test
  void stopsItsChildrenOnSigterm() {
    try (var demo = KaikuProcess.start("demo", "--input", "-")) {
      demo.awaitLine(line -> line.startsWith("the data centres have formed one mesh"));
      demo.write("one\n".getBytes(StandardCharsets.UTF_8));
      var children = demo.handle().children().toList();
      assertThat(children).hasSize(CHILDREN);

      demo.handle().destroy();

      assertThat(demo.exitCode()).isEqualTo(143);
      assertThat(children).as("children that outlive the demo").noneMatch(ProcessHandle::isAlive);
    }
  }

  @Test
  void noChildOutlivesADemoThatIsKilled() throws InterruptedException {
    try (var demo = KaikuProcess.start("demo")) {
      var children = children(demo); // some are still starting
      demo.handle().destroyForcibly();

      for (var child : children) {
        assertThat(child.onExit().orTimeout(60, TimeUnit.SECONDS).join().isAlive()).isFalse();
      }
    }
  }

  private static List<ProcessHandle> children(KaikuProcess demo) {
    ProcessHandle process = demo.handle();
    Wait.until(
        "the demo has started its processes",
        () -> process.children().count() >= CHILDREN || !process.isAlive());
    var children = process.children().toList();
    assertThat(children).hasSizeGreaterThanOrEqualTo(CHILDREN); // the durable consumer follows
    return children;
  }
}
