package io.kaiku.streams.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.StringValue;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.CallException;
import io.kaiku.streams.CallException.Code;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RequestTopicTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  private static final CallOptions LONG_TIMEOUT =
      CallOptions.defaults().withTimeout(Duration.ofMinutes(1));

  private final EventBus server = BUSES.start("eu", "");
  private final EventBus client = BUSES.start("eu", "", server);

  private static RequestTopic<String, String> prices(EventBus bus) {
    return prices(bus, ServiceRules.open());
  }

  private static RequestTopic<String, String> prices(EventBus bus, ServiceRules rules) {
    return bus.requests("prices", Codec.utf8(), Codec.utf8(), rules);
  }

  private static Registration respondWithId(EventBus bus) {
    return prices(bus).respond(request -> bus.id());
  }

  private String ask() {
    return Wait.value(prices(client).request("?", LONG_TIMEOUT));
  }

  @Test
  void aResponderSeesTheAuthenticatedCallerItsHeadersAndItsDeadline() {
    prices(server)
        .respond(
            request ->
                String.join(
                    " ",
                    request.value(),
                    request.from(),
                    request.header("Tenant").orElse("-"),
                    request.header("trace").orElse("-"),
                    String.valueOf(request.remaining().orElseThrow().toSeconds() <= 60)));
    CallOptions acme = LONG_TIMEOUT.withContext("tenant", "acme");

    assertThat(
            Stream.of(acme.withHeader("Trace", "1"), acme, LONG_TIMEOUT)
                .map(options -> Wait.value(prices(client).request("sku", options))))
        .containsExactly(
            "sku " + client.id() + " acme 1 true",
            "sku " + client.id() + " acme - true",
            "sku " + client.id() + " - - true");
  }

  @Test
  void withoutAResponderARequestFailsLongBeforeItsDeadline() {
    CallException failure = Failures.of(prices(client).request("?", Duration.ofDays(1)));

    assertThat(failure)
        .isInstanceOf(CallException.NoResponders.class)
        .hasMessageContaining("no peer offers /kaiku/request/prices");
    assertThat(failure.mayHaveRun()).isFalse();
    assertThat(Failures.of(prices(client).requestAll("?", LONG_TIMEOUT)))
        .isInstanceOf(CallException.NoResponders.class);
  }

  @Test
  void aPeerCanAskItselfAndAResponderThatItIsNotConnectedTo() {
    Registration local = respondWithId(client);
    assertThat(ask()).isEqualTo(client.id());
    local.close();

    EventBus distant = BUSES.start("eu", "kaiku.peers.target-degree = 1", server);
    respondWithId(distant);
    assertThat(Wait.value(prices(client).ready())).containsExactly(distant.id());
    assertThat(ask()).isEqualTo(distant.id());
  }

  @Test
  void theOwnDataCentreSharesTheLoadAndAnotherTakesOver() {
    EventBus second = BUSES.start("eu", "", client);
    EventBus remote = BUSES.start("us", "", client);
    List<Registration> near = List.of(respondWithId(server), respondWithId(second));
    respondWithId(remote);
    Wait.value(prices(client).ready(3, Wait.TIMEOUT));

    assertThat(
            Stream.generate(this::ask)
                .limit(10)
                .collect(Collectors.groupingBy(id -> id, Collectors.counting())))
        .isEqualTo(Map.of(server.id(), 5L, second.id(), 5L));
    near.forEach(Registration::close);
    assertThat(ask()).isEqualTo(remote.id());
  }

  @Test
  void requestAllReturnsEachAnswerOrFailure() {
    EventBus failing = BUSES.start("us", "", server);
    respondWithId(server);
    respondWithId(client);
    prices(failing)
        .respond(
            request -> {
              throw new CallException(Code.NOT_FOUND, "none");
            });
    Wait.value(prices(client).ready(3, Wait.TIMEOUT));

    Replies<String> replies = Wait.value(prices(client).requestAll("?", LONG_TIMEOUT));

    assertThat(replies.values())
        .isEqualTo(Map.of(server.id(), server.id(), client.id(), client.id()));
    assertThat(replies.failures())
        .containsOnlyKeys(failing.id())
        .allSatisfy((peer, failure) -> assertThat(failure.code()).isEqualTo(Code.NOT_FOUND));
  }

  @Test
  void aStructuredErrorReachesTheCallerAndAnyOtherStaysInTheServer() {
    prices(server)
        .respond(
            request ->
                switch (request.value()) {
                  case "missing" ->
                      throw new CallException(
                          Code.NOT_FOUND, "no such\narticle", Map.of("sku", "7"));
                  case "bug" -> throw new AssertionError("the password is secret");
                  case "nested" ->
                      server
                          .requests("other", Codec.utf8(), Codec.utf8())
                          .request("")
                          .toCompletableFuture()
                          .get();
                  default -> "fine";
                });

    CallException missing = Failures.of(prices(client).request("missing", LONG_TIMEOUT));
    assertThat(List.of(missing.code(), missing.description(), missing.details(), missing.server()))
        .containsExactly(Code.NOT_FOUND, "no such\narticle", Map.of("sku", "7"), server.id());
    assertThat(missing)
        .hasMessageContaining(
            "request to prices at " + server.id() + " failed with NOT_FOUND: no such article");
    for (String request : List.of("bug", "nested")) {
      assertThat(Failures.of(prices(client).request(request, LONG_TIMEOUT)))
          .hasMessageContaining("INTERNAL: the handler has failed");
    }
    assertThat(ask()).isEqualTo("fine");
  }

  @Test
  void cancellingOrTimingOutReachesTheResponder() {
    var running = new LinkedBlockingQueue<CompletableFuture<Boolean>>();
    prices(server)
        .respond(
            request -> {
              var cancelled = new CompletableFuture<Boolean>();
              request.onCancelled(() -> cancelled.complete(request.isCancelled()));
              running.add(cancelled);
              return String.valueOf(cancelled.get());
            });

    CompletableFuture<String> abandoned =
        prices(client).request("?", LONG_TIMEOUT).toCompletableFuture();
    Wait.until("the responder runs", () -> !running.isEmpty());
    abandoned.cancel(false);
    assertThat(Wait.value(running.remove())).isTrue();

    assertThat(Failures.of(prices(client).request("?", Duration.ofMillis(50))).code())
        .isEqualTo(Code.DEADLINE_EXCEEDED);
    running.forEach(Wait::value);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRequestThatMayHaveRunIsRepeatedOnlyIfItIsIdempotent(boolean idempotent) {
    EventBus remote = BUSES.start("us", "", client);
    respondWithId(remote);
    var disconnected = new CompletableFuture<String>();
    prices(server)
        .respond(
            request -> {
              request.onCancelled(() -> disconnected.complete("too late"));
              server.peer().disconnect(client.peer().id());
              return disconnected.get();
            });
    Wait.value(prices(client).ready(2, Wait.TIMEOUT));

    CompletionStage<String> reply =
        prices(client).request("?", LONG_TIMEOUT.withIdempotent(idempotent));

    if (idempotent) {
      assertThat(Wait.value(reply)).isEqualTo(remote.id());
    } else {
      assertThat(Failures.of(reply))
          .matches(failure -> failure.code() == Code.UNAVAILABLE && failure.mayHaveRun());
    }
  }

  @Test
  void aStoppingResponderFinishesItsRequestsAndTakesNoMore() {
    EventBus remote = BUSES.start("us", "", client);
    respondWithId(remote);
    var entered = new CompletableFuture<Void>();
    var finish = new CompletableFuture<String>();
    prices(server)
        .respond(
            request -> {
              entered.complete(null);
              return finish.get();
            });
    Wait.value(prices(client).ready(2, Wait.TIMEOUT));
    CompletionStage<String> running = prices(client).request("?", LONG_TIMEOUT);
    Wait.value(entered);

    CompletionStage<?> stopped = server.stop();

    assertThat(ask()).isEqualTo(remote.id());
    finish.complete("done");
    assertThat(Wait.value(running)).isEqualTo("done");
    Wait.value(stopped);
    assertThatThrownBy(() -> respondWithId(server)).isInstanceOf(KaikuException.Stopped.class);
    assertThatThrownBy(() -> Wait.value(prices(server).request("?")))
        .hasCauseInstanceOf(KaikuException.Stopped.class);
  }

  @Test
  void aCallerThatIsNotListedIsRefusedAlsoOnAnOpenSubstream() {
    server.rpc().addressBook().put("shop", client.id());
    prices(server, ServiceRules.open().withCallers("shop")).respond(request -> "42");
    EventBus stranger = BUSES.start("eu", "", server);

    assertThat(ask()).isEqualTo("42");
    assertThat(Failures.of(prices(stranger).request("?", LONG_TIMEOUT)))
        .matches(failure -> failure.code() == Code.PERMISSION_DENIED && !failure.mayHaveRun());
    server.rpc().addressBook().put("shop");
    assertThat(Failures.of(prices(client).request("?", LONG_TIMEOUT)).code())
        .isEqualTo(Code.PERMISSION_DENIED);
  }

  @Test
  void aServerThatIsNotListedIsIgnoredAndCannotServe() {
    respondWithId(server);
    EventBus listed = BUSES.start("us", "");
    EventBus careful =
        BUSES.start(
            "eu", "kaiku.services.access.prices.servers = [\"" + listed.id() + "\"]", server);

    assertThat(Failures.of(prices(careful).request("?", LONG_TIMEOUT)))
        .hasMessageContaining("no peer among the service's permitted servers");
    assertThat(Failures.of(prices(careful).request("?", LONG_TIMEOUT.withTarget(server.id()))))
        .isInstanceOf(CallException.NoResponders.class);
    assertThatThrownBy(() -> respondWithId(careful))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("is not among the servers of prices");
  }

  @Test
  void aListOfServersInCodeKeepsACallFromANearerReplica() {
    respondWithId(server);
    EventBus listed = BUSES.start("us", "", client);
    respondWithId(listed);
    Wait.value(prices(client).ready(2, Wait.TIMEOUT));

    var restricted = prices(client, ServiceRules.open().withServers(listed.id()));

    assertThat(Wait.value(restricted.request("?", LONG_TIMEOUT))).isEqualTo(listed.id());
  }

  @Test
  void theAddressBookReachesAPeerByName() {
    respondWithId(server);
    EventBus unknown = BUSES.start("us", "");
    respondWithId(unknown);
    unknown.peer().accept(substream -> substream.reset(ErrorCode.NO_ERROR), "/files/1");
    AddressBook book = client.rpc().addressBook();
    book.put("backup", unknown.peer().addresses().getFirst().toString());
    book.put("all", server.id(), unknown.id());
    book.put("empty");

    assertThat(Wait.value(prices(client).request("?", LONG_TIMEOUT.withTarget("backup"))))
        .isEqualTo(unknown.id());
    assertThat(Wait.value(book.open("all", "/files/1")).peer()).isEqualTo(unknown.peer().id());
    assertThat(Failures.of(prices(client).request("?", LONG_TIMEOUT.withTarget("empty"))))
        .isInstanceOf(CallException.NoResponders.class);
    assertThatThrownBy(() -> book.peers("bakup"))
        .hasMessageContaining("neither a PeerId nor a name");
  }

  @Test
  void codecsThatDoNotMatchAreReportedBeforeTheResponderRuns() {
    var calls = new AtomicInteger();
    server
        .requests("stock", Codec.json(Integer.class), Codec.json(Integer.class))
        .respond(request -> calls.incrementAndGet());
    Codec<StringValue> protobuf = Codec.protobuf(StringValue.class);

    assertThat(
            Failures.of(
                client
                    .requests("stock", protobuf, Codec.utf8())
                    .request(StringValue.of("1"), LONG_TIMEOUT)))
        .hasMessageContaining(
            "written as application/protobuf; proto=google.protobuf.StringValue, but is read as"
                + " application/json");
    assertThat(
            Failures.of(
                client.requests("stock", Codec.utf8(), protobuf).request("1", LONG_TIMEOUT)))
        .hasMessageContainingAll("in the response", "but is read as application/protobuf");
    assertThat(
            Failures.of(
                    client
                        .requests("stock", Codec.utf8(), Codec.utf8())
                        .request("one", LONG_TIMEOUT))
                .code())
        .isEqualTo(Code.INVALID_ARGUMENT);
    assertThat(
            Wait.value(
                client.requests("stock", Codec.utf8(), Codec.utf8()).request("1", LONG_TIMEOUT)))
        .isEqualTo("1");
  }

  @Test
  void aBareProtocolWorksWithPlainSubstreams() {
    RequestTopic<String, String> served = server.requests("/upper/1", Codec.utf8(), Codec.utf8());
    served.respond(request -> request.value().toUpperCase(Locale.ROOT));
    server
        .peer()
        .handle("/echo/1", remote -> org.apache.pekko.stream.javadsl.Flow.of(ByteString.class));

    ByteString upper =
        Wait.value(
            Source.single(ByteString.fromString("abc"))
                .via(client.peer().flow(server.peer().id(), "/upper/1"))
                .runFold(ByteString.emptyByteString(), ByteString::concat, BUSES.system()));
    assertThat(upper.utf8String()).isEqualTo("ABC");
    assertThat(
            Wait.value(
                client
                    .requests("/echo/1", Codec.utf8(), Codec.utf8())
                    .request("abc", LONG_TIMEOUT.withTarget(server.id()))))
        .isEqualTo("abc");
    assertThat(
            Wait.value(
                client.requests("/upper/1", Codec.utf8(), Codec.utf8()).request("", LONG_TIMEOUT)))
        .isEmpty();
  }

  @Test
  void invalidNamesAndSettingsAreRefusedAtOnce() {
    respondWithId(server);

    assertThatThrownBy(() -> respondWithId(server))
        .isInstanceOf(KaikuException.AlreadyServed.class);
    assertThatThrownBy(() -> client.requests("a b", Codec.utf8(), Codec.utf8()))
        .hasMessageContaining("not a valid name");
    assertThatThrownBy(() -> BUSES.start("", "kaiku.services.access.prices.caller = []"))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("only servers and callers");
    assertThatThrownBy(() -> BUSES.start("", "kaiku.services.groups.orders.billing = [typo]"))
        .hasMessageContaining("\"typo\" is neither");
  }
}
