package io.kaiku.streams.bus;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.RawProtobuf;
import io.kaiku.streams.hostile.harness.RawRpc;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.TopicRules;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Two event buses over TCP, in one ActorSystem. */
class EventBusTest {

  record Order(String id, long cents) {}

  private static TestBuses network;
  private static EventBus eu;
  private static EventBus us;

  @BeforeAll
  static void start() {
    network = new TestBuses();
    eu = bus("eu", "");
    us = bus("us", "");
    Wait.value(us.peer().connect(eu.peer().addresses().getFirst()));
  }

  @AfterAll
  static void stop() {
    eu.close();
    us.close();
    network.close();
  }

  private static EventBus bus(String dataCentre, String hocon) {
    return network.onLoopback(dataCentre, hocon);
  }

  @Test
  void localhostWorksAsASeed() {
    String port = TestBuses.hostAndPort(eu).split(":", -1)[1];
    try (EventBus local = network.onLoopback("here", "", "localhost:" + port)) {
      assertThat(Wait.value(local.peer().seeded())).isEqualTo(eu.peer().id());
    }
  }

  @Test
  void eventCarriesItsPublisherDataCentreAndValue() throws InterruptedException {
    BlockingQueue<Event<Order>> received = new LinkedBlockingQueue<>();
    // Uses separate buses, because the shared ones would wait for acknowledgements from the data
    // centres of other tests.
    try (EventBus sender = bus("eu", TestBuses.ACKNOWLEDGEMENTS);
        EventBus receiver = network.onLoopback("us", "", TestBuses.hostAndPort(sender));
        var subscription =
            receiver.topic("orders", Codec.json(Order.class)).subscribe(received::add)) {
      EventTopic<Order> local = sender.topic("orders", Codec.json(Order.class));
      Wait.value(local.ready());
      Published published = Wait.value(local.publish(new Order("42", 1_999)));
      Event<Order> event = received.poll(30, TimeUnit.SECONDS);

      assertThat(published.received()).containsExactly(receiver.id());
      assertThat(published).hasToString("received by 1 peer in us");
      assertThat(published.dataCentres()).containsExactly("us");
      assertThat(event.value()).isEqualTo(new Order("42", 1_999));
      assertThat(event.from()).isEqualTo(sender.id());
      assertThat(event.dataCentre()).isEqualTo("eu");
      assertThat(event.topic()).isEqualTo("orders");
      assertThat(event.missed()).isZero();
      assertThat(subscription.counts().delivered()).isEqualTo(1);
    }
  }

  @Test
  void eventsPublishedBeforeTheFirstSubscriberArrive() throws InterruptedException {
    BlockingQueue<Event<String>> received = new LinkedBlockingQueue<>();
    EventTopic<String> early = eu.topic("early", Codec.utf8());
    List<CompletionStage<Published>> published = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      published.add(early.publish("event " + i));
    }
    us.topic("early", Codec.utf8()).subscribe(received::add);
    for (int i = 0; i < 10; i++) {
      Wait.value(published.get(i));
      assertThat(received.poll(30, TimeUnit.SECONDS).value()).isEqualTo("event " + i);
    }
  }

  @Test
  void loneServiceReceivesItsOwnEvents() throws InterruptedException {
    BlockingQueue<Event<String>> received = new LinkedBlockingQueue<>();
    try (EventBus alone = bus("eu", "")) {
      EventTopic<String> topic = alone.topic("alone", Codec.utf8());
      topic.subscribe(received::add);
      for (int i = 0; i < 100; i++) {
        Published published = Wait.value(topic.publish("event " + i));
        assertThat(published.received()).isEmpty();
        assertThat(published).hasToString("no other peer subscribes to it");
        Event<String> event = received.poll(30, TimeUnit.SECONDS);
        assertThat(event.value()).isEqualTo("event " + i);
        assertThat(event.dataCentre()).isEqualTo("eu");
      }
      Wait.value(Source.range(1, 100).map(String::valueOf).runWith(topic.sink(), network.system()));
    }
  }

  @Test
  void blockingPublishLoopLosesNothing() {
    Set<String> received = ConcurrentHashMap.newKeySet();
    try (EventBus small = bus("ap", "kaiku.gossipsub.publish.max-waiting = 10")) {
      us.topic("loop", Codec.utf8()).subscribe(event -> received.add(event.value()));
      Wait.value(small.peer().connect(us.peer().addresses().getFirst()));
      EventTopic<String> topic = small.topic("loop", Codec.utf8());
      Wait.value(topic.ready());
      for (int i = 0; i < 5_000; i++) {
        var ignored = topic.publish("event " + i);
      }
    }
    Wait.until("all have arrived", () -> received.size() == 5_000);
  }

  @Test
  void publishFailsOnAFullQueueIfItMayNotBlock() throws IOException {
    // The two queued events never leave, so the close must not wait for them.
    String small =
        "kaiku.gossipsub.publish.max-waiting = 2, kaiku.streams { publish.max-block = 0,"
            + " shutdown-timeout = 0 }";
    try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        EventBus busy = network.onLoopback("eu", small, "127.0.0.1:" + silent.getLocalPort())) {
      EventTopic<String> topic = busy.topic("bounded", Codec.utf8());
      var unused = List.of(topic.publish("1"), topic.publish("2"));

      assertThatThrownBy(() -> Wait.value(topic.publish("3")))
          .cause()
          .isInstanceOf(KaikuException.BacklogFull.class)
          .hasMessageContaining("kaiku.gossipsub.publish");
    }
  }

  @Test
  void undecodableEventIsReportedAndTheSubscriptionContinues() throws InterruptedException {
    BlockingQueue<Object> received = new LinkedBlockingQueue<>();
    EventTopic<Order> orders = us.topic("codec", Codec.json(Order.class));
    orders.consumer().onUnreadable(received::add).start(message -> received.add(message.value()));
    EventTopic<Bytes> raw = eu.topic("codec", Codec.bytes());
    Wait.value(raw.publish(Bytes.utf8("{no json")));
    Wait.value(raw.publish(Bytes.utf8("{\"id\":\"1\",\"cents\":2}")));

    assertThat(received.poll(30, TimeUnit.SECONDS))
        .isInstanceOfSatisfying(
            Delivery.Unreadable.class,
            unreadable -> {
              assertThat(unreadable.from()).isEqualTo(eu.id());
              assertThat(unreadable.bytes()).isEqualTo(Bytes.utf8("{no json"));
              assertThat(unreadable.why()).hasMessageContaining("codec");
            });
    assertThat(received.poll(30, TimeUnit.SECONDS)).isEqualTo(new Order("1", 2));
  }

  /** An application's codec may throw other exceptions than CodecException. */
  @Test
  void unexpectedCodecExceptionDoesNotEndTheSubscription() throws InterruptedException {
    BlockingQueue<Object> received = new LinkedBlockingQueue<>();
    us.topic("careless", new CarelessCodec())
        .consumer()
        .onUnreadable(received::add)
        .start(message -> received.add(message.value()));
    EventTopic<String> text = eu.topic("careless", Codec.utf8());
    Wait.value(text.publish("no number"));
    Wait.value(text.publish("7"));

    assertThat(received.poll(30, TimeUnit.SECONDS))
        .isInstanceOfSatisfying(
            Delivery.Unreadable.class,
            unreadable ->
                assertThat(unreadable.why()).hasCauseInstanceOf(NumberFormatException.class));
    assertThat(received.poll(30, TimeUnit.SECONDS)).isEqualTo(7);
    assertThatThrownBy(() -> Wait.value(eu.topic("careless", new CarelessCodec()).publish(-1)))
        .cause()
        .isInstanceOf(KaikuException.CodecFailed.class);
  }

  private static final class CarelessCodec implements Codec<Integer> {
    @Override
    public String contentType() {
      return "text/plain";
    }

    @Override
    public Bytes encode(Integer event) {
      return Bytes.utf8("1".repeat(event));
    }

    @Override
    public Integer decode(Bytes bytes) {
      return Integer.valueOf(bytes.utf8());
    }
  }

  @Test
  void handlerThatThrowsReceivesFurtherEvents() throws InterruptedException {
    BlockingQueue<String> received = new LinkedBlockingQueue<>();
    EventTopic<String> remote = us.topic("throws", Codec.utf8());
    remote.subscribe(
        event -> {
          received.add(event.value());
          throw new AssertionError("on purpose");
        });
    EventTopic<String> local = eu.topic("throws", Codec.utf8());
    Wait.value(local.publish("a"));
    Wait.value(local.publish("b"));

    assertThat(received.poll(30, TimeUnit.SECONDS)).isEqualTo("a");
    assertThat(received.poll(30, TimeUnit.SECONDS)).isEqualTo("b");
  }

  @Test
  void closeFlushesPendingPublishes() {
    Collection<String> received = new ConcurrentLinkedQueue<>();
    us.topic("last", Codec.utf8()).subscribe(event -> received.add(event.value()));
    EventBus shortLived = network.onLoopback("ap", "", TestBuses.hostAndPort(us));
    EventTopic<String> last = shortLived.topic("last", Codec.utf8());
    Wait.value(last.ready());
    List<CompletionStage<Published>> published = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      published.add(last.publish("event " + i));
    }
    shortLived.close();

    published.forEach(Wait::value);
    Wait.until("everything arrives", () -> received.size() == 200);
    assertThatThrownBy(() -> Wait.value(last.publish("too late")))
        .cause()
        .isInstanceOf(KaikuException.Stopped.class);
  }

  /** The bus's own ActorSystem terminates, so no timer can fail the stage. */
  @Test
  void readyFailsWhenTheBusStops() {
    EventBus shortLived = EventBus.builder().network("test").listen("127.0.0.1:0").startBlocking();
    EventTopic<String> topic = shortLived.topic("never", Codec.utf8());
    var ready = topic.ready(1, Duration.ofHours(1));
    shortLived.close();

    for (var waiting : List.of(ready, topic.ready(1, Duration.ofHours(1)))) {
      assertThatThrownBy(() -> Wait.value(waiting))
          .cause()
          .isInstanceOf(KaikuException.Stopped.class);
    }
  }

  /** The subscriber advertises peer exchange, but never sends its metadata. */
  @Test
  void publishThatAwaitsADataCentreCompletesWhenTheBusStops() throws Exception {
    EventBus shortLived =
        bus(
            "eu",
            TestBuses.OPEN
                + "kaiku.streams.publish.data-centre-timeout = 1h,"
                + " kaiku.node.shutdown.flush-timeout = 100ms");
    CountDownLatch acknowledged = new CountDownLatch(1);
    String ackProtocol = "/kaiku/meshsub/1.3.0";
    Map<String, HostilePeer.StreamHandler> handlers =
        new HashMap<>(
            HostilePeer.identify(
                RawProtobuf.message().text(3, HardeningFixture.PEERS).text(3, ackProtocol)));
    handlers.put(HardeningFixture.PEERS, HostileStream::readToEnd);
    handlers.put(
        ackProtocol,
        stream -> {
          while (!new String(stream.readDelimited(), ISO_8859_1).contains("the event")) {
            // Skips the RPCs before the event.
          }
          while (stream.readDelimited().length > 0) {
            // Control messages may precede the request for an acknowledgement, which is empty.
          }
          stream.write(new byte[1]);
          acknowledged.countDown();
        });
    var remote = RawSocket.dial(shortLived.peer().addresses().getFirst());
    try (HostilePeer silent = HostilePeer.dial(remote, HostilePeer.identity(), handlers)) {
      RawProtobuf labels = RawProtobuf.message().number(1, 1).text(2, "labels");
      RawProtobuf hello = RawProtobuf.message().message(RawRpc.SUBSCRIPTION, labels);
      silent.open(ackProtocol).write(RawProtobuf.delimited(hello.toArray()));
      Wait.value(shortLived.topic("labels", Codec.utf8()).ready());
      var published =
          shortLived.topic("labels", Codec.utf8()).publish("the event").toCompletableFuture();
      assertThat(acknowledged.await(30, TimeUnit.SECONDS)).isTrue();
      assertThat(published).isNotDone();
      shortLived.close();

      assertThat(Wait.value(published).dataCentres()).isEmpty();
    }
  }

  @Test
  void sourcesAndSinksAreStreams() {
    EventTopic<String> remote = us.topic("streams", Codec.utf8());
    CompletionStage<List<String>> received =
        remote
            .consumer()
            .source()
            .map(Message::value)
            .take(100)
            .runWith(Sink.seq(), network.system());
    EventTopic<String> local = eu.topic("streams", Codec.utf8());

    Wait.value(Source.range(1, 100).map(String::valueOf).runWith(local.sink(), network.system()));

    assertThat(Wait.value(received))
        .isEqualTo(IntStream.rangeClosed(1, 100).mapToObj(String::valueOf).toList());
  }

  @Test
  void readyMeansThatThereIsAMesh() {
    EventTopic<String> local = eu.topic("ready", Codec.utf8());
    EventTopic<String> remote = us.topic("ready", Codec.utf8());
    assertThatThrownBy(() -> Wait.value(local.ready(1, Duration.ofMillis(20))))
        .cause()
        .isInstanceOf(KaikuException.NotReady.class)
        .hasMessageContaining("0 connected peers subscribe to ready, of 1 wanted");
    var withinAYear = local.ready(1, Duration.ofDays(365));
    var ever = local.ready(1, Duration.ofSeconds(Long.MAX_VALUE));
    local.subscribe(event -> {});
    remote.subscribe(event -> {});
    assertThat(Wait.value(withinAYear)).isNotNull();
    assertThat(Wait.value(ever)).isNotNull();
    assertThat(Wait.value(local.ready()).mesh()).containsExactly(us.peer().id());
  }

  @Test
  void ownEventsAreDeliveredUnlessExcluded() throws InterruptedException {
    BlockingQueue<String> own = new LinkedBlockingQueue<>();
    BlockingQueue<String> others = new LinkedBlockingQueue<>();
    EventTopic<String> local = eu.topic("own", Codec.utf8());
    us.topic("own", Codec.utf8()).subscribe(event -> others.add(event.value()));
    local
        .consumer()
        .buffer(Buffer.of(Overflow.DROP_OLDEST).withoutOwn())
        .start(event -> own.add("not " + event.value()));
    local.subscribe(event -> own.add(event.value()));
    Wait.value(local.publish("x"));

    assertThat(others.poll(30, TimeUnit.SECONDS)).isEqualTo("x");
    assertThat(own.poll(30, TimeUnit.SECONDS)).isEqualTo("x");
    assertThat(own).isEmpty();
  }

  @Test
  void unsignedEventHasNoPublisher() throws InterruptedException {
    BlockingQueue<Event<String>> received = new LinkedBlockingQueue<>();
    us.topic("unsigned", Codec.utf8(), TopicRules.unsigned()).subscribe(received::add);
    Wait.value(eu.topic("unsigned", Codec.utf8(), TopicRules.unsigned()).publish("x"));

    Event<String> event = received.poll(30, TimeUnit.SECONDS);
    assertThat(event.value()).isEqualTo("x");
    assertThat(event.from()).isEmpty();
    assertThat(event.dataCentre()).isEmpty();
  }

  @Test
  void aTopicHasOneSetOfRules() {
    eu.topic("rules", Codec.utf8(), TopicRules.unsigned());
    eu.topic("rules", Codec.utf8(), TopicRules.unsigned());

    assertThatThrownBy(() -> eu.topic("rules", Codec.utf8(), TopicRules.signed()))
        .isInstanceOf(KaikuException.TopicRefused.class);
    assertThatThrownBy(() -> eu.topic("", Codec.utf8()))
        .isInstanceOf(KaikuException.TopicRefused.class)
        .hasMessageContaining("name");
  }

  @Test
  void oversizedEventIsRejected() {
    EventTopic<Bytes> topic =
        eu.topic("large", Codec.bytes(), TopicRules.signed().withMaxBytes(100));

    assertThatThrownBy(() -> Wait.value(topic.publish(Bytes.wrap(new byte[101]))))
        .cause()
        .isInstanceOf(KaikuException.PublishRefused.class)
        .hasMessageContaining("100");
  }
}
