package io.kaiku.streams.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.testing.TestBuses;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.apache.pekko.stream.DelayOverflowStrategy;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Tcp;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Calls over a TCP connection whose responses are delayed. */
class DistantCallsTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final int PERMITS = 128;
  private static final int CALLS = 400;

  @Test
  void callsThatTheServerCannotQueueWaitAtTheCaller() {
    assertThat(multiplexedCalls("", "max-buffered-bytes = 1MiB", 1)).isPositive();
  }

  @Test
  void aCallWaitsForNeighboursThatAreSlowToNameAResponder() {
    try (EventBus server = start("");
        EventBus caller = start("")) {
      var link = new AtomicReference<>(CompletableFuture.completedFuture(true));
      var sent = new KamonCounters(caller.peer().id());
      Wait.value(caller.peer().connect(delayed(server, link::get)));
      link.set(new CompletableFuture<>());
      topic(server).respond(Request::value);

      CompletableFuture<String> call =
          topic(caller).request("late", Duration.ofMinutes(1)).toCompletableFuture();
      Wait.until(
          "the caller asks again", () -> call.isDone() || sent.since("call.lookup_repeated") > 0);
      link.get().complete(true);

      assertThat(Wait.value(call)).isEqualTo("late");
    }
  }

  @Tag("long")
  @ParameterizedTest
  @CsvSource({
    "'', '', true",
    "max-calls-per-peer = 128, '', false",
    "'', max-calls-per-peer = 128, false",
    "max-calls = 8192, max-calls = 8192, false",
    "'', max-message-bytes = 1KiB, false"
  })
  void multiplexingNeedsTheDefaultLimitAndEqualMessageSizes(
      String caller, String server, boolean expected) {
    assertThat(multiplexedCalls(caller, server, 0) > 0).isEqualTo(expected);
  }

  /** Checks that each call runs once, and returns how many were multiplexed. */
  private static long multiplexedCalls(
      String callerSettings, String serverSettings, int minRefused) {
    try (EventBus server = start(serverSettings);
        EventBus caller = start(callerSettings)) {
      var served = new KamonCounters(server.peer().id());
      var sent = new KamonCounters(caller.peer().id());
      var turns = new Semaphore(0);
      topic(server)
          .respond(
              request -> {
                turns.acquire();
                return request.value();
              });
      Wait.value(
          caller.peer().connect(delayed(server, () -> CompletableFuture.completedStage(true))));
      RequestTopic<String, String> topic = topic(caller);
      Wait.value(topic.ready());
      var environment = caller.peer().runtime().services().environment();
      Wait.value(
          environment
              .peer()
              .swarm()
              .peer(server.peer().id())
              .orElseThrow()
              .connections()
              .getFirst()
              .ping());

      List<String> requests = IntStream.range(0, CALLS).mapToObj(String::valueOf).toList();
      List<CompletionStage<String>> calls =
          requests.stream().map(each -> topic.request(each, Duration.ofMinutes(1))).toList();
      Wait.until("all handlers block", () -> turns.getQueueLength() == PERMITS);
      turns.release();
      Wait.until("enough calls are refused", () -> served.since("call.refused.busy") >= minRefused);
      turns.release(CALLS - 1);

      assertThat(calls.stream().map(Wait::value)).containsExactlyElementsOf(requests);
      return sent.since("call.multiplexed");
    }
  }

  private static RequestTopic<String, String> topic(EventBus bus) {
    return bus.requests("echo", Codec.utf8(), Codec.utf8());
  }

  private static EventBus start(String settings) {
    return BUSES.start(
        EventBus.builder()
            .listen("/ip4/127.0.0.1/tcp/0")
            .config("kaiku.services { " + settings + " }"));
  }

  /** Returns the address of a proxy that also holds back responses until a stage has completed. */
  private static Multiaddr delayed(EventBus server, Supplier<CompletionStage<?>> released) {
    int port = server.peer().addresses().getFirst().port(Protocol.TCP).orElseThrow();
    Tcp tcp = Tcp.get(BUSES.system());
    Tcp.ServerBinding proxy =
        Wait.value(
            tcp.bind("127.0.0.1", 0)
                .to(
                    Sink.foreach(
                        connection -> {
                          var unused =
                              connection.handleWith(
                                  tcp.outgoingConnection("127.0.0.1", port)
                                      .delay(
                                          Duration.ofMillis(30),
                                          DelayOverflowStrategy.backpressure())
                                      .mapAsync(
                                          1, bytes -> released.get().thenApply(done -> bytes)),
                                  BUSES.system());
                        }))
                .run(BUSES.system()));
    return Multiaddr.of(
        "/ip4/127.0.0.1/tcp/" + proxy.localAddress().getPort() + "/p2p/" + server.peer().id());
  }
}
