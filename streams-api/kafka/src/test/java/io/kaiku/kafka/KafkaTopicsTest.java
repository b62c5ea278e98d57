package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.management.JMException;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.kafka.support.serializer.JacksonJsonDeserializer;
import org.springframework.kafka.support.serializer.JacksonJsonSerializer;

/** Topics on three real brokers: other clients of Kafka, faults, and the move from keepers. */
@Tag("long")
class KafkaTopicsTest extends TopicFixture {
  private static List<KafkaBroker> brokers;
  private static KafkaBroker kafka;

  private final DurableHistoryChecker history = new DurableHistoryChecker();
  @TempDir private Path directory;

  record Order(String id) {}

  @BeforeAll
  static void startBrokers(@TempDir Path data) throws IOException {
    brokers = KafkaBroker.cluster(data, 3);
    kafka = brokers.getFirst();
  }

  @AfterAll
  static void stopBrokers() {
    brokers.forEach(KafkaBroker::close);
  }

  @Override
  String settings() {
    return withSection("partitions = 8");
  }

  private String withSection(String section) {
    return onKafka(
        brokers.stream().map(broker -> broker.address).collect(Collectors.joining(",")), section);
  }

  @Test
  void exchangesJsonWithSpringKafka() {
    kafka.create(name, 2, Map.of());
    DurableTopic<Order> orders = start("shop").topic(name, Codec.json(Order.class)).durable();
    Map<String, Object> properties =
        Map.of("bootstrap.servers", kafka.address, "auto.offset.reset", "earliest");
    var producers =
        new DefaultKafkaProducerFactory<>(
            properties, new StringSerializer(), new JacksonJsonSerializer<Order>());
    BlockingQueue<ConsumerRecord<String, Order>> inSpring = new LinkedBlockingQueue<>();
    var options = new ContainerProperties(name);
    options.setGroupId("spring");
    options.setMessageListener((MessageListener<String, Order>) inSpring::add);
    var container =
        new KafkaMessageListenerContainer<>(
            new DefaultKafkaConsumerFactory<>(
                properties, new StringDeserializer(), new JacksonJsonDeserializer<>(Order.class)),
            options);
    var inKaiku = new Inbox<Order>();
    orders.consumer("billing").start(inKaiku);
    container.start();
    try {
      Wait.value(orders.publish(new Order("from Kaiku"), Meta.key("k").subject("eu")));
      Wait.result(new KafkaTemplate<>(producers).send(name, "k", new Order("from Spring")));

      Wait.until("Spring has both", () -> inSpring.size() == 2);
      assertThat(inSpring.stream().map(record -> record.value().id()))
          .containsExactly("from Kaiku", "from Spring");
      assertThat(BridgeFixture.header(inSpring.element(), "kaiku-subject")).isEqualTo("eu");
      assertThat(inKaiku.take().value().id()).isEqualTo("from Kaiku");
      Message<Order> foreign = inKaiku.take();
      assertThat(foreign.value().id()).isEqualTo("from Spring");
      assertThat(foreign.header("__TypeId__")).contains(Order.class.getName());
      assertThat(foreign.from()).isEmpty();
    } finally {
      container.stop();
      producers.destroy();
    }
  }

  @Test
  void writesDeadLettersThatOtherClientsReadEvenForOversizedRecords() {
    kafka.create(name, 1, Map.of("max.message.bytes", "4000000"));
    var odd = new ProducerRecord<>(name, new byte[] {-1}, "odd".getBytes(UTF_8));
    IntStream.range(0, 100).forEach(i -> odd.headers().add("a header " + i, new byte[] {-2}));
    kafka.send(List.of(odd, new ProducerRecord<>(name, new byte[2 << 20])));
    DurableTopic<String> topic = topicOf(start("shop"));

    topic.consumer("billing").startAcknowledging(message -> message.giveUp("not an order"));

    var records = kafka.read(name + ".dead", all -> all.size() == 2);
    var copy = records.stream().filter(record -> record.key() != null).findAny().orElseThrow();
    assertThat(copy.key()).containsExactly(-1);
    assertThat(BridgeFixture.valueOf(copy)).isEqualTo("odd");
    assertThat(BridgeFixture.header(copy, "kaiku-dead-reason")).isEqualTo("not an order");
    assertThat(replay(topic.deadLetters(), Start.beginning()))
        .map(letter -> letter.value().reason())
        .containsExactlyInAnyOrder("not an order", "(too large to be copied) not an order");
  }

  @Test
  void hasOffsetsOnlyWithOnePartition() {
    DurableTopic<String> topic = declare(start("shop", withSection("partitions = 1")));
    publishNumbers(topic, 1, 5);
    assertThat(replay(topic, Start.atOffset(4))).map(Message::offset).containsExactly(4L, 5L);
    LogStatus status = Wait.value(topic.status());
    assertThat(List.of(status.ordered(), status.lastOffset(), status.copies()))
        .containsExactly(true, 5L, 2);
    var inbox = new Inbox<String>();
    topic.consumer("billing").start(inbox);
    inbox.takeValues(5);

    Wait.result(kafka.admin.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all());
    kafka.read(name, all -> true);
    kafka.send(List.of(new ProducerRecord<>(name, 1, null, "6".getBytes(UTF_8))));

    assertThat(inbox.take().value()).isEqualTo("6");
    assertThat(Wait.failure(topic.replay(Start.atOffset(4)).forEach(message -> {})))
        .hasMessageContaining("several partitions has no offsets");
  }

  @Test
  void compactsATopic() {
    DurableTopic<String> topic =
        declare(start("shop", withSection("partitions = 1, compact = on")));
    var config = new ConfigResource(ConfigResource.Type.TOPIC, name);
    var soon =
        Stream.of(
                new ConfigEntry("segment.ms", "100"),
                new ConfigEntry("min.cleanable.dirty.ratio", "0"))
            .map(entry -> new AlterConfigOp(entry, AlterConfigOp.OpType.SET))
            .toList();
    Wait.result(kafka.admin.incrementalAlterConfigs(Map.of(config, soon)).all());
    publishNumbers(topic, 1, 200);
    Wait.value(topic.publishTombstone(Meta.key("k0")));
    assertThat(Wait.failure(topic.publish("no key"))).hasMessageContaining("needs a key");
    Wait.until(
        "the old values are gone",
        () -> {
          Wait.value(topic.publish("tick", Meta.key("tick")));
          return replay(topic, Start.beginning()).stream()
                  .filter(it -> it.sequence() <= 201)
                  .count()
              == KEYS;
        });
    Map<String, String> cache = new ConcurrentHashMap<>();

    topic.consumer("cache").start(it -> cache.put(it.key(), it.isTombstone() ? "-" : it.value()));

    network.awaitCaughtUp(topic, "cache");
    assertThat(cache).hasSize(KEYS + 1).containsEntry("k0", "-").containsEntry("k1", "181");
  }

  @Test
  void losesNothingWhenABrokerIsKilled() {
    DurableTopic<String> topic = declare("shop");
    consume("first");
    consume("second");
    awaitShares(topic, "billing", 2);
    KafkaBroker victim = coordinatorOf(name + ":billing");

    try (var load = new Load(topic)) {
      load.awaitMore();
      victim.kill();
      try {
        Wait.until(
            "the status shows the loss",
            () ->
                Wait.value(
                    topic
                        .status()
                        .handle(
                            (it, failure) ->
                                it != null && it.keepers().getFirst().underReplicated() > 0)));
        load.awaitMore();
      } finally {
        victim.restart();
      }
      load.awaitMore();
    }

    assertThat(verdictOf(topic).isAtLeastOnce()).isTrue();
  }

  @Test
  void losesNothingInRebalancesUnderLoad() {
    DurableTopic<String> topic = declare("shop");
    try (var load = new Load(topic)) {
      for (int consumers = 1; consumers <= 4; consumers++) {
        consume("billing-" + consumers);
        awaitShares(topic, "billing", consumers);
        load.awaitMore();
      }
      network.stop("billing-1");
      network.stop("billing-2");
      load.awaitMore();
      assertThat(history.verdict().repeated()).isZero();

      network.kill("billing-3");
      awaitShares(topic, "billing", 1);
      load.awaitMore();
    }

    DurableHistoryChecker.Verdict verdict = verdictOf(topic);
    assertThat(verdict.isAtLeastOnce()).as("%s", verdict).isTrue();
  }

  @Test
  void sendsEachEventToOnlyOneOfEightConsumers() throws JMException {
    DurableTopic<String> topic = declare("shop");
    var handled = new AtomicInteger();
    for (int consumer = 0; consumer < 8; consumer++) {
      topic.consumer("billing").start(message -> handled.incrementAndGet());
    }
    awaitShares(topic, "billing", 8);
    String payload = "x".repeat(1_000);

    IntStream.range(0, 10_000)
        .mapToObj(number -> topic.publish(payload, Meta.key("k" + number)))
        .toList()
        .forEach(Wait::value);

    Wait.until("all are handled", () -> handled.get() == 10_000);
    double received = 0;
    MBeanServer server = ManagementFactory.getPlatformMBeanServer();
    var consumers = new ObjectName("kafka.consumer:type=consumer-metrics,client-id=*");
    for (ObjectName each : server.queryNames(consumers, null)) {
      received += (double) server.getAttribute(each, "incoming-byte-total");
    }
    assertThat(received / (10_000.0 * payload.length())).isBetween(1.0, 1.2);
  }

  @Test
  void keepsItsPartitionsWhileACallOutlastsThePollInterval() throws IOException {
    String settings = withSection(propertiesFile(directory, "max.poll.interval.ms=2000"));
    DurableTopic<String> topic = declare(start("shop", settings));
    Queue<String> calls = new ConcurrentLinkedQueue<>();
    for (String service : List.of("first", "second")) {
      topicOf(start(service, settings))
          .consumer("billing")
          .start(
              message -> {
                calls.add(message.value());
                long endMs = Cluster.nowMs() + (message.value().equals("1") ? 7_000 : 0);
                Wait.until("Kafka's timer would have expired", () -> Cluster.nowMs() >= endMs);
              });
    }
    network.awaitSubscription(
        topic,
        "billing",
        status -> status.members().stream().filter(member -> member.buckets() == 4).count() == 2);

    publishNumbers(topic, 1, 100);

    network.awaitCaughtUp(topic, "billing");
    assertInOrder(calls, 100);
  }

  @Test
  void goesOnWhileARebalanceWaitsForTheCallOfAnotherConsumer() throws IOException {
    String properties = "session.timeout.ms=6000\nrequest.timeout.ms=20000";
    String settings = withSection("partitions = 12, " + propertiesFile(directory, properties));
    DurableTopic<String> topic = declare(start("shop", settings));
    var release = new CountDownLatch(1);
    var handled = new AtomicInteger();
    topic
        .consumer("billing")
        .concurrency(64)
        .timeout(Wait.TIMEOUT)
        .start(message -> release.await());
    topic.consumer("billing").start(message -> handled.incrementAndGet());
    network.awaitSubscription(
        topic,
        "billing",
        status -> status.members().stream().filter(member -> member.buckets() == 6).count() == 2);
    Runnable publish =
        () ->
            IntStream.range(0, 60)
                .forEach(key -> Wait.value(topic.publish("", Meta.key("k" + key))));
    publish.run();
    network.awaitSubscription(topic, "billing", status -> status.lag() + handled.get() == 60);

    topic.consumer("billing").start(message -> {});
    long leaseEndMs = Cluster.nowMs() + 10_000;
    Wait.until("a lease would have lapsed", () -> Cluster.nowMs() >= leaseEndMs);
    int before = handled.get();
    publish.run();

    Wait.until("the second consumer goes on", () -> handled.get() > before);
    release.countDown();
    network.awaitCaughtUp(topic, "billing");
  }

  @Test
  void refusesATopicThatHasReturnedWithTheDefaultsOfTheBrokers() {
    EventBus bus = start("shop");
    DurableTopic<String> topic = declare(bus);
    Wait.value(topic.publish("1"));
    Wait.value(bus.catalogue().delete(name));

    kafka.create(name, 1, Map.of());
    kafka.create(name + ".kaiku-subscriptions", 1, Map.of());
    kafka.read(name + ".kaiku-subscriptions", records -> true);

    assertThat(Wait.failure(topic.consumer("billing").start(message -> {}).ended()))
        .hasMessageContaining("cleanup.policy");
    assertThat(Wait.failure(topic.publish("2"))).hasMessageContaining("without a declaration");
  }

  @Test
  void resumesAfterItsOffsetsHaveExpired() {
    DurableTopic<String> topic = declare("shop");
    publishNumbers(topic, 1, 40);
    var inbox = new Inbox<String>();
    DurableConsumer first = topic.consumer("billing").start(inbox);
    inbox.takeValues(40);
    first.close();
    publishNumbers(topic, 41, 60);

    // Kafka expires the offsets of an empty group by deleting the group.
    Wait.result(kafka.admin.deleteConsumerGroups(List.of(name + ":billing")).all());
    topic.consumer("billing").start(inbox);

    network.awaitCaughtUp(topic, "billing");
    assertThat(inbox.takeValues(inbox.size()))
        .containsExactlyInAnyOrderElementsOf(BridgeFixture.numbers(41, 60));
  }

  @Test
  void reportsRecordsThatHaveExpiredAndFollowsKafkasOwnReset() {
    DurableTopic<String> topic = declare(start("shop", withSection("partitions = 1")));
    Wait.value(topic.createSubscription("billing", Start.beginning()));
    publishNumbers(topic, 1, 10);
    var partition = new TopicPartition(name, 0);
    Wait.result(
        kafka.admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(7))).all());
    var missed = new AtomicLong();
    var inbox = new Inbox<String>();

    DurableConsumer first = topic.consumer("billing").onMissed(missed::addAndGet).start(inbox);
    assertThat(inbox.takeValues(3)).containsExactly("8", "9", "10");
    assertThat(missed).hasValue(7);
    first.close();

    var offsets = Map.of(partition, new OffsetAndMetadata(9));
    Wait.result(kafka.admin.alterConsumerGroupOffsets(name + ":billing", offsets).all());
    topic.consumer("billing").start(inbox);
    assertThat(inbox.take().value()).isEqualTo("10");
  }

  @Test
  void reportsWrongCredentials() throws IOException {
    DurableTopic<String> admitted = declare(start("shop", as("bridge", "secret")));
    Wait.value(admitted.publish("1"));

    DurableTopic<String> topic = topicOf(start("intruder", as("bridge", "hunter2")));

    for (CompletionStage<?> result :
        List.of(
            topic.publish("2"),
            topic.status(),
            topic.consumer("billing").start(message -> {}).ended(),
            topic.replay(Start.beginning()).forEach(message -> {}))) {
      assertThat(Wait.failure(result))
          .isInstanceOfSatisfying(DurableException.class, it -> assertThat(it.isDenied()).isTrue())
          .hasMessageContaining("Authentication failed")
          .hasMessageNotContaining("hunter2");
    }
    assertThat(valuesOf(replay(admitted, Start.beginning()))).containsExactly("1");
  }

  @Test
  void usesTlsOnlyWithBrokersOfItsOwnCa() throws IOException {
    DurableTopic<String> topic = declare(start("shop", trusting(KafkaBroker.AUTHORITY)));
    Wait.value(topic.publish("1"));
    assertThat(valuesOf(replay(topic, Start.beginning()))).containsExactly("1");

    DurableTopic<String> misled = topicOf(start("misled", trusting(KafkaBroker.newAuthority())));

    assertThat(Wait.failure(misled.publish("2"))).hasMessageContaining("SSL handshake failed");
  }

  private String trusting(CertificateAuthority authority) throws IOException {
    Path file = Files.createTempFile(directory, "ca", ".crt");
    Files.writeString(file, ServiceCertificate.toPem(authority.root().chain()));
    String properties =
        "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=" + file;
    return onKafka(kafka.tlsAddress, propertiesFile(directory, properties));
  }

  /** The samples pin version 1 of the records in the topic of the subscriptions. */
  @Test
  void writesAndReadsTheFirstFormatOfDefinitions() {
    DurableTopic<String> topic = declare(start("shop", onKafka(kafka.address, "partitions = 1")));
    String control = name + ".kaiku-subscriptions";
    String id =
        Wait.result(kafka.admin.describeTopics(List.of(name)).topicNameValues().get(name))
            .topicId()
            .toString();
    String sample =
        """
        {"version":1,"generation":1,"topicId":"ID","subjects":["eu.>"],"start":[1],"deleted":false}\
        """
            .replace("ID", id);
    Wait.value(topic.publish("1", Meta.none().subject("eu.placed")));
    Wait.value(topic.createSubscription("written", Start.now(), "eu.>"));
    var written = kafka.read(control, records -> !records.isEmpty()).getFirst();
    assertThat(new String(written.key(), UTF_8)).isEqualTo("subscription/written");
    assertThat(new String(written.value(), UTF_8))
        .isEqualTo(sample.replace("}", ",\"leaderEpochs\":[0]}"));

    kafka.send(
        List.of(
            new ProducerRecord<>(
                control, "subscription/read".getBytes(UTF_8), sample.getBytes(UTF_8))));
    Wait.value(topic.publish("2", Meta.none().subject("eu.placed")));
    var inbox = new Inbox<String>();
    topic.consumer("read").subject("eu.>").start(inbox);

    assertThat(inbox.take().value()).isEqualTo("2");
  }

  private String as(String user, String password) throws IOException {
    return onKafka(
        kafka.saslAddress, propertiesFile(directory, KafkaBroker.loginOf(user, password)));
  }

  @Test
  void waitsForATopicThatIsDeclaredLaterAndEndsWithItsDeletion() {
    EventBus bus = start("billing");
    var inbox = new Inbox<String>();
    DurableConsumer consumer = topicOf(bus).consumer("billing").start(inbox);
    assertThat(Wait.failure(topicOf(bus).publish("early")))
        .isInstanceOf(DurableException.NotStored.class)
        .hasMessageContaining("does not exist; declare " + name);

    EventBus shop = start("shop");
    Wait.value(declare(shop).publish("1"));
    assertThat(inbox.take().value()).isEqualTo("1");

    Wait.value(shop.catalogue().delete(name));
    assertThat(Wait.failure(consumer.ended())).hasMessageContaining("has been deleted");
  }

  /** Follows the procedure of the manual, with a subscription that has a filter and a backlog. */
  @Test
  void movesFromKeepersWithoutLossOrReordering() {
    network.keepOrdered();
    EventBus operator = start("operator", "");
    DurableTopic<String> atKeepers = declare(operator);
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    publishNumbers(topicOf(start("shop", "")), 1, 500);
    topicOf(start("billing", "")).consumer("billing").start(it -> handled.add(it.value()));

    network.stop("shop");
    network.awaitCaughtUp(atKeepers, "billing");
    DurableTopic<String> onKafka = declare("operator-2");
    try (var bridge =
        KafkaBridge.builder(operator, "move", name)
            .bootstrapServers(kafka.address)
            .startToKafka()) {
      network.awaitCaughtUp(atKeepers, "move");
      assertThat(bridge.ended().toCompletableFuture()).isNotDone();
    }
    Wait.value(onKafka.createSubscription("billing", Start.now()));
    network.stop("billing");
    Wait.value(operator.catalogue().delete(name));
    publishNumbers(topicOf(start("shop")), 501, 1_000);
    topicOf(start("billing")).consumer("billing").start(it -> handled.add(it.value()));

    network.awaitCaughtUp(onKafka, "billing");
    assertInOrder(handled, 1_000);
    assertInOrder(valuesOf(replay(onKafka, Start.beginning())), 1_000);
  }

  private static KafkaBroker coordinatorOf(String group) {
    var groups = Wait.result(kafka.admin.describeConsumerGroups(List.of(group)).all());
    return brokers.get(groups.get(group).coordinator().id() - 1);
  }

  private void consume(String service) {
    topicOf(start(service))
        .consumer("billing")
        .concurrency(16)
        .start(
            message -> {
              history.completed(eventOf(Long.parseLong(message.value())), message.key());
            });
  }

  private static DurableHistoryChecker.Event eventOf(long number) {
    return new DurableHistoryChecker.Event("shop", number);
  }

  private DurableHistoryChecker.Verdict verdictOf(DurableTopic<String> topic) {
    network.awaitCaughtUp(topic, "billing");
    var stored =
        replay(topic, Start.beginning()).stream()
            .map(it -> eventOf(Long.parseLong(it.value())))
            .toList();
    assertThat(stored).doesNotHaveDuplicates();
    return history.verdict();
  }

  /** Publishes about a thousand events a second, and records their results. */
  private final class Load implements AutoCloseable {
    private final AtomicInteger acknowledged = new AtomicInteger();
    private final AtomicInteger open = new AtomicInteger();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private long published;

    Load(DurableTopic<String> topic) {
      var unused = timer.scheduleWithFixedDelay(() -> publish(topic), 0, 1, TimeUnit.MILLISECONDS);
    }

    private void publish(DurableTopic<String> topic) {
      DurableHistoryChecker.Event event = eventOf(++published);
      history.published(event);
      open.incrementAndGet();
      var unused =
          topic
              .publishInTurn(Long.toString(published), Meta.key("k" + published % 200))
              .whenComplete(
                  (stored, failure) -> {
                    if (failure == null) {
                      history.acknowledged(event);
                      acknowledged.incrementAndGet();
                    } else if (failure instanceof DurableException.NotStored) {
                      history.refused(event);
                    }
                    open.decrementAndGet();
                  });
    }

    void awaitMore() {
      int wanted = acknowledged.get() + 1_000;
      Wait.until("events are acknowledged", () -> acknowledged.get() >= wanted);
    }

    @Override
    public void close() {
      timer.close();
      Wait.until("all events have a result", () -> open.get() == 0);
    }
  }
}
