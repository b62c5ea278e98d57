package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.Done;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A bus in an actor system that the application ends without closing the bus. */
class CoordinatedShutdownTest {
  @AutoClose private final TestBuses fleet = new TestBuses();
  @AutoClose private final TestBuses replica = new TestBuses();

  private static CompletionStage<String> call(EventBus bus, String name) {
    return bus.requests(name, Codec.utf8(), Codec.utf8()).request("tea");
  }

  private static void respond(EventBus bus, String name, Runnable work) {
    var unused =
        bus.requests(name, Codec.utf8(), Codec.utf8())
            .respond(
                request -> {
                  work.run();
                  return request.value();
                });
  }

  /** Waits until a caller knows all that a server has offered so far. */
  private static void awaitOffers(EventBus caller, EventBus server) {
    String name = "ready-" + server.id();
    respond(server, name, () -> {});
    Wait.until(
        "the offer has arrived",
        () -> Wait.value(call(caller, name).handle((response, failure) -> failure == null)));
  }

  private void addTask(String phase, Runnable task) {
    CoordinatedShutdown.get(replica.system())
        .addTask(
            phase, "test", () -> CompletableFuture.runAsync(task).thenApply(any -> Done.done()));
  }

  @Test
  void runningCallsFinishAndNewOnesGoToAnotherReplica() {
    EventBus caller = fleet.start("eu", "");
    EventBus leaving = replica.start("eu", "", caller);
    EventBus staying = fleet.start("eu", "", caller, leaving);
    var running = new AtomicInteger();
    var finish = new CompletableFuture<Boolean>();
    respond(
        leaving,
        "prices",
        () -> {
          running.incrementAndGet();
          finish.join();
        });
    awaitOffers(caller, leaving);
    List<CompletionStage<String>> calls = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      calls.add(call(caller, "prices"));
    }
    Wait.until("all calls run", () -> running.get() == calls.size());
    respond(staying, "prices", () -> {});
    awaitOffers(caller, staying);
    addTask(CoordinatedShutdown.PhaseServiceRequestsDone(), () -> finish.complete(true));

    replica.system().terminate();
    while (!replica.system().getWhenTerminated().toCompletableFuture().isDone()) {
      assertThat(Wait.value(call(caller, "prices"))).isEqualTo("tea");
    }

    assertThat(calls).allMatch(response -> Wait.value(response).equals("tea"));
    assertThat(Wait.value(leaving.peer().stopped())).isEqualTo(Done.done());
  }

  @Test
  void aSourceCompletesAndOneThatRestartsTakesNoEvent(@TempDir Path data) {
    EventBus keeper =
        fleet.start(
            "eu",
            "durable.keep = [orders], node.data-folder = "
                + ConfigUtil.quoteString(data.toString()));
    DurableTopic<String> orders =
        replica.start("eu", "", keeper).topic("orders", Codec.utf8()).durable();
    var source = orders.consumer("billing").source().map(AcknowledgeableMessage::acknowledge);
    var acknowledged = new CompletableFuture<Boolean>();
    var first = source.runForeach(acknowledged::complete, replica.system());
    Wait.value(orders.publish("tea").thenCompose(stored -> acknowledged));
    var restarted = new CompletableFuture<List<Boolean>>();
    addTask(
        CoordinatedShutdown.PhaseClusterShutdown(),
        () -> {
          Wait.value(first.thenCompose(done -> orders.publish("jam")));
          restarted.complete(Wait.value(source.runWith(Sink.seq(), replica.system())));
        });

    replica.system().terminate();

    assertThat(Wait.value(restarted)).isEmpty();
  }

  @Test
  void theTasksOfLaterPhasesCanStillCall() {
    EventBus server = fleet.start("eu", "");
    respond(server, "prices", () -> {});
    EventBus leaving = replica.start("eu", "", server);
    awaitOffers(leaving, server);
    var response = new CompletableFuture<String>();
    addTask(
        CoordinatedShutdown.PhaseClusterShutdown(),
        () -> response.complete(Wait.value(call(leaving, "prices"))));

    replica.system().terminate();

    Wait.value(replica.system().getWhenTerminated());
    assertThat(response).isCompletedWithValue("tea");
  }
}
