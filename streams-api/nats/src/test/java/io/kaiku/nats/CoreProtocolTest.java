package io.kaiku.nats;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.OwnEventFilter;
import io.kaiku.testkit.Inbox;
import io.nats.client.Connection;
import io.nats.client.Message;
import io.nats.client.Nats;
import io.nats.client.Options;
import io.nats.client.Subscription;
import io.nats.client.impl.Headers;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class CoreProtocolTest extends GatewayFixture {
  @Test
  void eventsCrossBetweenClientsJavaServicesAndGateways() throws Exception {
    Connection near = connect(gateway("a"));
    Connection far = connect(gateway("b"));
    Subscription atNear = subscribe(near, "orders.*.placed");
    Subscription atFar = subscribe(far, "orders.>");
    Inbox<String> atJava = Inbox.of(topic("java", "orders"));
    Wait.value(topic("a", "orders").ready(2, TIMEOUT));
    Wait.value(topic("java", "orders").ready(2, TIMEOUT));
    var headers =
        new Headers().add("X-Tag", "one", "two").add("Kaiku-Key", "42").add("Nats-Msg-Id", "first");

    near.publish(
        "orders.eu.placed", new Headers(headers).add("Kaiku-Service", "forged"), bytes("tea"));

    var event = atJava.take();
    assertThat(List.of(event.value(), event.subject(), event.key(), event.eventId()))
        .containsExactly("tea", "eu.placed", "42", "first");
    assertThat(event.header("x-tag")).contains("one");
    assertThat(atNear.nextMessage(TIMEOUT).getHeaders()).isEqualTo(headers);
    assertThat(atFar.nextMessage(TIMEOUT).getHeaders()).isEqualTo(headers);

    topic("java", "orders").publish("other", Meta.none().subject("eu.paid"));
    topic("java", "orders")
        .publish(
            "jam", Meta.none().subject("us.placed").header("note", "a\r\nKaiku-Service: admin"));
    Message fromJava = atNear.nextMessage(TIMEOUT);
    assertThat(fromJava.getSubject() + " " + text(fromJava)).isEqualTo("orders.us.placed jam");
    assertThat(fromJava.getHeaders().containsKey("Kaiku-Service")).isFalse();

    topic("a", "orders").publish("own bus", Meta.none().subject("us.placed"));
    assertThat(text(atNear.nextMessage(TIMEOUT))).isEqualTo("own bus");
  }

  @Test
  void eventsOfAClientAndOfTheGatewaysBusShareBatchesAndArriveOnce() throws Exception {
    Connection client = connect(gateway("a"));
    Subscription all = subscribe(client, "orders.>");
    var own = topic("a", "orders");
    List<String> numbers = numbers(2_000);

    for (String number : numbers) {
      client.publish("orders.client", bytes(number));
      own.publish(number, Meta.none().subject("bus"));
    }
    client.flush(TIMEOUT);
    own.publish("", Meta.none().subject("end"));

    Map<String, List<String>> bySubject = new HashMap<>();
    while (!bySubject.containsKey("orders.end")) {
      Message next = all.nextMessage(TIMEOUT);
      bySubject.computeIfAbsent(next.getSubject(), subject -> new ArrayList<>()).add(text(next));
    }
    assertThat(bySubject)
        .containsEntry("orders.client", numbers)
        .containsEntry("orders.bus", numbers);
  }

  @Test
  void aBatchOfIgnoredOwnEventsDoesNotEnterTheBuffer() {
    class Handler implements MessageHandler<String>, OwnEventFilter {
      final List<String> values = new CopyOnWriteArrayList<>();

      @Override
      public boolean ignoresOwn(Map<String, String> headers) {
        return headers.containsKey("mark");
      }

      @Override
      public void on(io.kaiku.streams.bus.Message<String> event) {
        values.add(event.value());
      }
    }
    var handler = new Handler();
    var subscription = topic("a", "orders").consumer().start(handler);
    Wait.value(topic("b", "orders").ready(1, TIMEOUT));
    Meta marked = Meta.none().header("mark", "a");

    Wait.value(topic("a", "orders").publish("ignored", marked));
    Wait.value(topic("a", "orders").publish("own"));
    Wait.value(topic("b", "orders").publish("foreign", marked));

    Wait.until("the last event arrives", () -> handler.values.contains("foreign"));
    assertThat(handler.values).containsExactly("own", "foreign");
    assertThat(subscription.counts().offered()).isEqualTo(2);
  }

  @Test
  void aQueueGroupIsSharedWithJavaAndDrainsWithoutLoss() throws Exception {
    NatsGateway gateway = gateway("a");
    Connection publisher = connect(gateway);
    List<String> handled = new CopyOnWriteArrayList<>();
    var atWorker = new AtomicInteger();
    Wait.value(
        topic("java", "jobs")
            .consumer()
            .group("workers")
            .subject(">")
            .start(job -> handled.add(job.value()))
            .ready());
    Connection worker = connect(gateway);
    worker
        .createDispatcher(
            job -> {
              atWorker.incrementAndGet();
              handled.add(text(job));
            })
        .subscribe("jobs.*", "workers");
    worker.flush(TIMEOUT);
    Wait.value(topic("a", "jobs").ready());

    var published = new AtomicInteger();
    Wait.until(
        "the worker has a share",
        () -> {
          publisher.publish("jobs.new", bytes(published.incrementAndGet()));
          return atWorker.get() > 20;
        });
    CompletableFuture<Boolean> drained = worker.drain(TIMEOUT);
    Wait.until(
        "the worker has left",
        () -> {
          publisher.publish("jobs.new", bytes(published.incrementAndGet()));
          return drained.isDone();
        });

    Wait.until("all are handled", () -> handled.size() >= published.get());
    assertThat(handled)
        .containsExactlyInAnyOrderElementsOf(numbers(published.get()))
        .hasSizeGreaterThan(atWorker.get());
  }

  @Test
  void aMessageKeepsItsStatusAtAllGateways() throws Exception {
    NatsGateway gateway = gateway("a");
    List<Subscription> subscribers =
        List.of(subscribe(connect(gateway), "news"), subscribe(connect(gateway("b")), "news"));

    open(gateway, "HPUB news 18 18\r\nNATS/1.0 100 x\r\n\r\n\r\n");

    for (Subscription subscriber : subscribers) {
      assertThat(subscriber.nextMessage(TIMEOUT).getStatus().getCode()).isEqualTo(100);
    }
  }

  @Test
  void aNewQueueSubscriberGetsItsFirstMessagesAtOnceAndOnlyOnce() throws Exception {
    Connection client = connect(gateway("a"));
    Subscription marker = subscribe(client, "marker");
    Subscription worker = client.subscribe("jobs.a", "workers");
    client.publish("jobs.a", bytes(1));
    client.subscribe("jobs.b", "workers");
    client.publish("jobs.a", bytes(2));
    client.publish("marker", null);

    assertThat(marker.nextMessage(TIMEOUT)).isNotNull();
    assertThat(worker.getPendingMessageCount()).isEqualTo(2);
    // An event of another publisher passes through the group, behind any repeat of those.
    Wait.value(topic("a", "jobs").publish("3", Meta.none().subject("a")));
    for (String number : numbers(3)) {
      assertThat(text(worker.nextMessage(TIMEOUT))).isEqualTo(number);
    }
    client.publish("jobs.a", bytes(4));
    client.flush(TIMEOUT);
    assertThat(worker.getPendingMessageCount()).isEqualTo(1);
  }

  @Test
  void aJavaMemberSkipsWhatAGatewayHasGivenToItsGroup() throws Exception {
    EventTopic<String> jobs = topic("java", "jobs");
    List<String> handled = new CopyOnWriteArrayList<>();
    Wait.value(jobs.consumer().group("workers").start(job -> handled.add(job.value())).ready());

    for (String served : List.of("id audit workers", "workers audit")) {
      Wait.value(jobs.publish(served, Meta.key("k").header("kaiku-gateway", served)));
    }

    Wait.until("one is handled", () -> !handled.isEmpty());
    assertThat(handled).containsExactly("workers audit");
  }

  @Test
  void aQueueGroupFollowsThePatternsOfItsSubscribers() throws Exception {
    Connection client = connect(gateway("a"));
    Subscription first = client.subscribe("jobs.a", "workers");
    client.publish("jobs.a", bytes(1));
    Subscription second = client.subscribe("jobs.b", "workers");
    client.subscribe("jobs." + "x".repeat(600), "workers");
    client.publish("jobs.b", bytes(2));
    client.publish("jobs.a", bytes(3));

    assertThat(
            List.of(
                text(first.nextMessage(TIMEOUT)),
                text(second.nextMessage(TIMEOUT)),
                text(first.nextMessage(TIMEOUT))))
        .isEqualTo(numbers(3));
  }

  @Test
  void theOnlyMemberOfAQueueGroupMissesNothingWhileItsPatternsChange() throws Exception {
    Connection client = connect(gateway("a"));
    List<String> handled = Collections.synchronizedList(new ArrayList<>());
    client.createDispatcher(job -> handled.add(text(job))).subscribe("jobs.a", "workers");
    client.flush(TIMEOUT);
    EventTopic<String> jobs = topic("java", "jobs");
    Wait.value(jobs.ready());
    var isDone = new AtomicBoolean();
    CompletableFuture<Integer> published =
        CompletableFuture.supplyAsync(
            () -> {
              int count = 0;
              while (!isDone.get()) {
                Wait.value(jobs.publish(Integer.toString(++count), Meta.key("k").subject("a")));
              }
              return count;
            });

    Subscription other = client.subscribe("jobs.b", "workers");
    client.flush(TIMEOUT);
    other.unsubscribe();
    client.flush(TIMEOUT);
    isDone.set(true);

    List<String> all = numbers(Wait.value(published));
    Wait.until("the last is handled", () -> handled.contains(all.getLast()));
    assertThat(handled).isEqualTo(all);
  }

  @Test
  void requestsGoInBothDirections() throws Exception {
    network
        .bus("java")
        .requests("prices", Codec.utf8(), Codec.utf8())
        .respond(
            request -> {
              if (request.value().isEmpty()) {
                throw new CallException(CallException.Code.NOT_FOUND, "no such article");
              }
              return request.value() + " costs 3";
            });
    Connection responder = connect(gateway("a", builder -> builder.requests("api.>")));
    Connection remote = connect(gateway("b"));
    respond(responder, "api.upper", text -> text.toUpperCase(Locale.ROOT));
    responder
        .createDispatcher(
            request ->
                responder.publish(
                    request.getReplyTo(),
                    new Headers()
                        .add("Nats-Service-Error", "closed")
                        .add("Nats-Service-Error-Code", "403"),
                    null))
        .subscribe("api.closed", "queue");
    responder.flush(TIMEOUT);
    var upper = network.bus("java").requests("api.upper", Codec.utf8(), Codec.utf8());
    var closed = network.bus("java").requests("api.closed", Codec.utf8(), Codec.utf8());
    Wait.value(upper.ready());
    Wait.value(closed.ready());

    assertThat(text(request(remote, "prices", "tea"))).isEqualTo("tea costs 3");
    Headers error = request(remote, "prices", "").getHeaders();
    assertThat(
            error.getFirst("Nats-Service-Error-Code") + " " + error.getFirst("Nats-Service-Error"))
        .isEqualTo("404 no such article");
    assertThat(Wait.value(upper.request("tea"))).isEqualTo("TEA");
    assertThat(text(request(remote, "api.upper", "jam"))).isEqualTo("JAM");
    assertThat(Wait.failure(closed.request("")))
        .isInstanceOfSatisfying(
            CallException.class,
            failure -> assertThat(failure.code()).isEqualTo(CallException.Code.PERMISSION_DENIED));
  }

  @Test
  void aRequestWithoutRespondersFailsAndARefusalKeepsTheConnection() throws Exception {
    Connection client = connect(gateway("a"), Options.Builder::reportNoResponders);

    assertThat(Wait.failure(client.requestWithTimeout("unserved", null, TIMEOUT)))
        .hasMessageContaining("503");
    client.subscribe("*.placed");
    assertThat(nextError())
        .contains("Permissions Violation for Subscription", "does not support a wildcard");
    client.publish("orders", new Headers().add("Kaiku-Key", "k".repeat(2_000)), null);
    assertThat(nextError()).contains("Permissions Violation for Publish", "the key has 2000 bytes");

    respond(client, "echo", text -> text);
    assertThat(text(request(client, "echo", "still here"))).isEqualTo("still here");
  }

  @Test
  void theLargestMessageReachesAnotherPeer() throws Exception {
    Connection client = connect(gateway("a"));
    Inbox<String> atJava = Inbox.of(topic("java", "files"));
    Wait.value(topic("a", "files").ready());

    client.publish("files." + "s".repeat(500), bytes("x".repeat((int) client.getMaxPayload())));

    assertThat(atJava.take().value()).hasSize((int) client.getMaxPayload());
  }

  @Test
  void aSlowOrMalformedClientHarmsNoOther() throws Exception {
    NatsGateway gateway = gateway("a");
    Connection client = connect(gateway);
    Socket stalled = open(gateway, "SUB files 1\r\nPING\r\n");
    var lines = new BufferedReader(new InputStreamReader(stalled.getInputStream(), UTF_8));
    assertThat(lines.lines().limit(2)).endsWith("PONG");
    Socket malformed = open(gateway, "PUB files many\r\n");
    assertThat(new String(malformed.getInputStream().readAllBytes(), UTF_8))
        .endsWith("-ERR 'Parser Error'\r\n");
    Subscription healthy = subscribe(client, "files");

    for (int i = 0; i < 90; i++) {
      client.publish("files", new byte[1_000_000]);
      assertThat(healthy.nextMessage(TIMEOUT).getData()).hasSize(1_000_000);
    }

    assertThat(stalled.getInputStream().transferTo(OutputStream.nullOutputStream()))
        .isLessThan(64 << 20);
  }

  @Test
  void aMessageForManySubscriptionsCannotUseUpTheMemory() throws Exception {
    NatsGateway gateway = gateway("a");
    String subscriptions =
        numbers(4_000).stream()
            .map(sid -> "SUB _INBOX.a " + sid + "\r\n")
            .collect(Collectors.joining());

    Socket greedy =
        open(gateway, subscriptions + "PUB _INBOX.a 1000000\r\n" + "x".repeat(1_000_000) + "\r\n");

    assertThat(greedy.getInputStream().transferTo(OutputStream.nullOutputStream()))
        .isLessThan(256 << 20);
    Connection client = connect(gateway);
    respond(client, "echo", text -> text);
    assertThat(text(request(client, "echo", "tea"))).isEqualTo("tea");
  }

  private Socket open(NatsGateway gateway, String input) throws IOException {
    var socket =
        closing(new Socket(InetAddress.getLoopbackAddress(), gateway.urls().getFirst().getPort()));
    socket.setSoTimeout((int) TIMEOUT.toMillis());
    socket.getOutputStream().write(bytes(input));
    return socket;
  }

  @Test
  void aWebSocketIsRefusedToForeignPages() throws Exception {
    NatsGateway gateway =
        gateway("a", builder -> builder.webSocket("0").origins("https://Shop.example.org:443/"));
    URI url = gateway.urls().getLast();
    HttpClient http = closing(HttpClient.newHttpClient());
    Function<String, CompletableFuture<WebSocket>> open =
        origin ->
            http.newWebSocketBuilder()
                .header("Origin", origin)
                .buildAsync(url, new WebSocket.Listener() {});

    Wait.value(open.apply("https://shop.example.org")).abort();
    assertThat(Wait.failure(open.apply("https://shop.example.org.evil.example")))
        .isInstanceOfSatisfying(
            WebSocketHandshakeException.class,
            e -> assertThat(e.getResponse().statusCode()).isEqualTo(403));

    Connection page = closing(Nats.connect(url.toString()));
    respond(connect(gateway), "echo", text -> text);
    assertThat(text(request(page, "echo", "x".repeat(200_000)))).hasSize(200_000);
  }

  @Test
  void beyondLoopbackItNeedsCredentialsOrConsent() {
    NatsGatewayBuilder builder = NatsGateway.builder(network.bus("a")).listen("0.0.0.0:0");

    assertThatThrownBy(builder::start)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("any host");
  }
}
