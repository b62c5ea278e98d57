package io.kaiku.node.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class ChildTaskTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @AutoClose("shutdownTestKit")
  private static final ActorTestKit KIT = ActorTestKit.create();

  private final List<Throwable> aborts = new CopyOnWriteArrayList<>();
  private final TestProbe<Optional<ActorRef<String>>> probe = KIT.createTestProbe();

  /** A parent with room for one child. */
  private final ActorRef<Consumer<Children>> parent =
      KIT.spawn(
          Behaviors.setup(
              actor -> {
                Children children = new Children(actor, 1);
                return Behaviors.receiveMessage(
                    step -> {
                      step.accept(children);
                      return Behaviors.same();
                    });
              }));

  @Test
  void aTaskThatThrowsReportsTheCauseOnceAndFreesItsSlot() {
    ActorRef<String> task = start("first").orElseThrow();
    assertThat(start("second")).isEmpty();

    task.tell("throw");

    probe.expectTerminated(task, TIMEOUT);
    assertThat(aborts).extracting(Throwable::getMessage).containsExactly("as requested");
    probe.awaitAssert(TIMEOUT, () -> assertThat(start("second")).isPresent());
  }

  @Test
  void aTaskThatStopsItselfIsNotAborted() {
    ActorRef<String> task = start("task").orElseThrow();

    task.tell("finish");

    probe.expectTerminated(task, TIMEOUT);
    assertThat(aborts).isEmpty();
  }

  @Test
  void aTaskIsAbortedWhenItsParentStops() {
    ActorRef<String> task = start("task").orElseThrow();

    KIT.stop(parent, TIMEOUT);

    probe.expectTerminated(task, TIMEOUT);
    assertThat(aborts)
        .extracting(Throwable::getMessage)
        .containsExactly("the protocol was stopped or restarted");
  }

  private Optional<ActorRef<String>> start(String name) {
    parent.tell(
        children -> probe.ref().tell(children.task(name, ChildTaskTest::task, aborts::add)));
    return probe.receiveMessage(TIMEOUT);
  }

  private static Behavior<String> task() {
    return Behaviors.receiveMessage(
        command -> {
          if (command.equals("throw")) {
            throw new IllegalStateException("as requested");
          }
          return Behaviors.stopped();
        });
  }
}
