package io.kaiku.streams.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.CallException.Code;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A faulty handler or caller harms only its own calls. */
class CallIsolationTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();

  private static final CallOptions LONG_TIMEOUT =
      CallOptions.defaults().withTimeout(Duration.ofMinutes(1));
  private static final ThreadLocal<String> TENANT = new ThreadLocal<>();
  private static final String SMALL =
      "kaiku.services { max-calls-per-peer = 2, max-message-bytes = 1KiB }";

  private final EventBus server = BUSES.start("", SMALL);
  private final CompletableFuture<String> unblock = new CompletableFuture<>();
  private final AtomicInteger blocked = new AtomicInteger();

  private static RequestTopic<String, String> topic(EventBus bus, String name) {
    return bus.requests(name, Codec.utf8(), Codec.utf8());
  }

  @BeforeEach
  void serve() {
    Responder<String, String> responder =
        request ->
            switch (request.value()) {
              case "block" -> {
                blocked.incrementAndGet();
                yield unblock.get();
              }
              case "large" -> "x".repeat(2_000);
              default -> request.value();
            };
    topic(server, "first").respond(responder);
    topic(server, "second").respond(responder);
  }

  @AfterEach
  void stop() {
    unblock.complete("");
    BUSES.stopAll();
  }

  private static String ask(EventBus client, String name, String request) {
    return Wait.value(topic(client, name).request(request, LONG_TIMEOUT));
  }

  @Test
  void blockedHandlersTakeOnlyTheirCallersShareOfOneService() {
    EventBus greedy = BUSES.start("", "", server);
    List<CompletionStage<String>> stuck =
        Stream.generate(() -> topic(greedy, "first").request("block", LONG_TIMEOUT))
            .limit(4)
            .toList();
    Wait.until("four handlers block", () -> blocked.get() == 4);

    assertThat(Failures.of(topic(greedy, "first").request("more", LONG_TIMEOUT)))
        .matches(failure -> failure.code() == Code.RESOURCE_EXHAUSTED && !failure.mayHaveRun());
    assertThat(ask(greedy, "second", "other service")).isEqualTo("other service");
    assertThat(ask(BUSES.start("", "", server), "first", "other caller")).isEqualTo("other caller");
    unblock.complete("late");
    assertThat(stuck.stream().map(Wait::value)).containsOnly("late");
  }

  @Test
  void aCallerQueuesBeyondItsShareAndFailsBeyondItsLimit() {
    EventBus client = BUSES.start("", SMALL + "\nkaiku.services.max-calls = 10", server);
    List<CompletableFuture<String>> calls =
        Stream.generate(
                () -> topic(client, "first").request("block", LONG_TIMEOUT).toCompletableFuture())
            .limit(11)
            .toList();
    Wait.until(
        "one is refused and two run",
        () -> calls.stream().anyMatch(CompletableFuture::isDone) && blocked.get() == 2);

    unblock.complete("late");
    assertThat(calls.stream().map(call -> Wait.value(call.exceptionally(Throwable::getMessage))))
        .filteredOn(result -> !result.equals("late"))
        .singleElement()
        .asString()
        .contains("10 calls are pending");
  }

  @Test
  void idleSubstreamsGiveWayToAnotherCaller() {
    EventBus small = BUSES.start("", "kaiku.services.max-calls = 1");
    topic(small, "third").respond(Request::value);

    assertThat(ask(BUSES.start("", "", small), "third", "first")).isEqualTo("first");
    EventBus other = BUSES.start("", "", small);
    // The first call's thread may still be finishing.
    Wait.until(
        "the other caller is served",
        () ->
            Wait.value(
                topic(other, "third")
                    .request("", LONG_TIMEOUT)
                    .handle((reply, failure) -> failure == null)));
  }

  @Test
  void nothingOfOneCallReachesTheNextOnItsSubstream() {
    var cancellations = new AtomicInteger();
    topic(server, "third")
        .respond(
            request -> {
              request.onCancelled(cancellations::incrementAndGet);
              String leaked = String.valueOf(TENANT.get());
              TENANT.set(request.value());
              return leaked;
            });
    EventBus client = BUSES.start("", "", server);

    assertThat(Stream.of("a", "b").map(request -> ask(client, "third", request)))
        .containsOnly("null");
    server.peer().disconnect(client.peer().id());
    Wait.value(server.stop());
    assertThat(cancellations).hasValue(0);
  }

  @Test
  void aBlockedCallbackDelaysNoOtherCall() {
    EventBus client = BUSES.start("", SMALL, server);
    var callbacks = new AtomicInteger();
    var never = new CompletableFuture<Void>();
    for (int i = 0; i < 10; i++) {
      var unused =
          topic(client, "first")
              .request("block", LONG_TIMEOUT)
              .thenRun(
                  () -> {
                    callbacks.incrementAndGet();
                    never.join();
                  });
    }
    unblock.complete("");

    Wait.until("all callbacks block", () -> callbacks.get() == 10);
    assertThat(ask(client, "first", "next")).isEqualTo("next");
    never.complete(null);
  }

  @Test
  void anOversizedMessageFailsOnlyItsOwnCall() {
    EventBus client = BUSES.start("", "", server);
    CompletionStage<String> running = topic(client, "first").request("block", LONG_TIMEOUT);

    assertThat(Failures.of(topic(client, "first").request("x".repeat(2 << 20), LONG_TIMEOUT)))
        .hasMessageContaining("exceeds kaiku.services.max-message-bytes");
    assertThat(Failures.of(topic(client, "first").request("x".repeat(100_000), LONG_TIMEOUT)))
        .hasMessageContaining("both peers need the same kaiku.services.max-message-bytes");
    assertThat(Failures.of(topic(client, "first").request("large", LONG_TIMEOUT)).code())
        .isEqualTo(Code.RESOURCE_EXHAUSTED);
    unblock.complete("late");
    assertThat(Wait.value(running)).isEqualTo("late");
  }

  @ParameterizedTest
  @ValueSource(strings = {"ffffffff7f", "03ffffff", "031a0141", "0512"})
  void aMalformedFrameResetsOnlyItsSubstream(String hex) {
    EventBus client = BUSES.start("", "", server);
    CompletionStage<String> running = topic(client, "first").request("block", LONG_TIMEOUT);

    CompletionStage<?> garbage =
        Source.single(ByteString.fromArray(Bytes.fromHex(hex).toArray()))
            .via(client.peer().flow(server.peer().id(), "/kaiku/request/first"))
            .runWith(Sink.ignore(), BUSES.system());

    assertThatThrownBy(() -> Wait.value(garbage)).hasMessageContaining("PROTOCOL_VIOLATION");
    unblock.complete("late");
    assertThat(Wait.value(running)).isEqualTo("late");
  }
}
