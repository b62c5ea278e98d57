package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.KillSwitches;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Sends SIGTERM to a process whose bus runs in the actor system of its application. */
@Tag("system")
@Timeout(240)
class RollingRestartTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** Takes its seed, and responds with its name. It has no shutdown hook of its own. */
  static final class Replica {
    private Replica() {}

    public static void main(String[] args) {
      EventBusBuilder builder = EventBus.builder().listen("127.0.0.1:0").seeds(args[0]);
      builder.peer().system(ActorSystem.create(Behaviors.empty(), "replica"));
      builder
          .startBlocking()
          .requests("prices", Codec.utf8(), Codec.utf8())
          .respond(
              request ->
                  new CompletableFuture<String>()
                      .completeOnTimeout(args[1], 200, TimeUnit.MILLISECONDS)
                      .get());
    }
  }

  private static ChildProcess start(EventBus seed, String name) throws IOException {
    String address = seed.peer().addresses().getFirst().toString();
    return new ChildProcess(
        new ProcessBuilder(Jvm.command(Jvm.shortLived("-Xmx128m"), Replica.class, address, name))
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.INHERIT));
  }

  @Test
  void noCallFails() throws IOException {
    try (EventBus caller = EventBus.builder().listen("127.0.0.1:0").startBlocking();
        ChildProcess leaving = start(caller, "old");
        ChildProcess staying = start(caller, "new")) {
      var prices = caller.requests("prices", Codec.utf8(), Codec.utf8());
      Wait.value(prices.ready(2, TIMEOUT.multipliedBy(2)));
      Set<String> results = ConcurrentHashMap.newKeySet();
      var end = KillSwitches.shared("end");
      var calls =
          Source.repeat("tea")
              .via(end.flow())
              .mapAsyncUnordered(
                  16, it -> prices.request(it, TIMEOUT).exceptionally(Object::toString))
              .runForeach(results::add, caller.peer().system());
      Wait.until("both replicas respond", () -> results.size() >= 2);

      leaving.process().destroy();

      assertThat(leaving.awaitExit(TIMEOUT)).as("has exited").isTrue();
      end.shutdown();
      Wait.value(calls);
      staying.kill();
      assertThat(results).containsOnly("old", "new");
    }
  }
}
