package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.ConsumerStatus;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.JdbcOutbox;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.HandlerRole;
import io.kaiku.streams.observe.BusObserver;
import io.kaiku.testkit.Inbox;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.apache.pekko.stream.RestartSettings;
import org.apache.pekko.stream.javadsl.RestartSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a program can rely on, whether its topic is at keepers or on Kafka. */
abstract class DurableContract extends TopicFixture {
  private static final Duration QUICK = Duration.ofMillis(10);
  private static final Duration HOUR = Duration.ofHours(1);

  record Order(String id) {}

  @Test
  void deliversAnEventWithItsMetadata() {
    DurableTopic<String> topic = declare("shop");
    Meta meta = Meta.key("o1").subject("eu.placed").header("Tenant", "\u00e5bo").eventId("e1");
    Stored stored = Wait.value(topic.publish("placed", meta));
    var inbox = new Inbox<String>();

    topicOf(start("billing")).consumer("billing").start(inbox);

    Message<String> message = inbox.take();
    assertThat(message.value()).isEqualTo("placed");
    assertThat(List.of(message.key(), message.subject(), message.eventId()))
        .containsExactly("o1", "eu.placed", "e1");
    assertThat(message.header("tenant")).contains("\u00e5bo");
    assertThat(List.of(message.epoch(), message.sequence(), message.offset()))
        .containsExactly(stored.epoch(), stored.sequence(), stored.offset());
    assertThat(message.publishedAt()).contains(stored.publishedAt());
    assertThat(message.token()).isPositive();
  }

  private record InRole(String role, Queue<String> taken)
      implements MessageHandler<String>, HandlerRole {
    @Override
    public void on(Message<String> message) {
      taken.add(role);
    }
  }

  @Test
  void eventsWaitWhileConsumersTakeDifferentSubtypes() {
    DurableTopic<String> topic = declare("shop");
    Queue<String> taken = new ConcurrentLinkedQueue<>();
    try (var log = new CapturedLog()) {
      DurableConsumer old = topic.consumer("billing").start(new InRole("Paid", taken));
      Wait.value(old.ready());
      topicOf(start("billing")).consumer("billing").start(new InRole("Shipped", taken));
      log.awaitLine(name, "consumer for Paid and one for Shipped");
      publishNumbers(topic, 1, 100);

      old.close();
    }

    Wait.until("all are handled", () -> taken.size() >= 100);
    assertThat(taken).containsOnly("Shipped");
  }

  @Test
  void storesTheLargestEventAndRefusesALargerOne() {
    DurableTopic<String> topic = declare("shop");
    String large = "x".repeat(1_044_000);
    Wait.value(topic.publish(large));
    var letters = new Inbox<DeadLetter>();
    topic.deadLetters("billing").start(letters);
    topic.consumer("billing").startAcknowledging(message -> message.giveUp("too large"));

    assertThat(letters.take().value().bytes().utf8()).isEqualTo(large);
    assertThat(Wait.failure(topic.publish(large + "x".repeat(5_000))))
        .isInstanceOf(KaikuException.PublishRefused.class);
  }

  @Test
  void keepsTheOrderOfEachKeyAcrossPublishersAndConcurrentCalls() {
    DurableTopic<String> first = declare("first");
    DurableTopic<String> second = topicOf(start("second"));
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    var allKeys = new CountDownLatch(8);
    for (int round = 0; round < 10; round++) {
      publishNumbers(round % 2 == 0 ? first : second, 100 * round + 1, 100 * round + 100);
    }

    first
        .consumer("billing")
        .concurrency(8)
        .start(
            message -> {
              allKeys.countDown();
              allKeys.await();
              handled.add(message.value());
            });

    network.awaitCaughtUp(first, "billing");
    assertInOrder(handled, 1_000);
  }

  @Test
  void repeatsNothingWhenConsumersComeAndGo() {
    DurableTopic<String> topic = declare("shop");
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    Map<String, Long> tokens = new ConcurrentHashMap<>();
    Function<String, DurableConsumer> join =
        service ->
            topicOf(start(service))
                .consumer("billing")
                .concurrency(4)
                .start(
                    message -> {
                      long highest = tokens.merge(message.key(), message.token(), Math::max);
                      handled.add(highest == message.token() ? message.value() : "0");
                    });
    DurableConsumer first = join.apply("first");
    var published = new AtomicInteger();
    var isDone = new AtomicBoolean();
    var load =
        CompletableFuture.runAsync(
            () -> {
              while (!isDone.get()) {
                publishNumbers(topic, published.get() + 1, published.addAndGet(100));
              }
            },
            task -> Thread.ofVirtual().start(task));
    Wait.until("it has begun", () -> !handled.isEmpty());

    var unused = join.apply("second");
    awaitShares(topic, "billing", 2);
    first.close();
    isDone.set(true);

    Wait.value(load);
    network.awaitCaughtUp(topic, "billing");
    assertInOrder(handled, published.get());
  }

  @Test
  void passesBatchesInOrder() {
    DurableTopic<String> topic = declare("shop");
    publishNumbers(topic, 1, 500);
    Queue<List<String>> batches = new ConcurrentLinkedQueue<>();

    topic.consumer("search").startBatch(50, batch -> batches.add(valuesOf(batch)));

    network.awaitCaughtUp(topic, "search");
    assertInOrder(batches.stream().flatMap(List::stream).toList(), 500);
    assertThat(batches.stream().mapToInt(List::size).max().orElseThrow()).isBetween(2, 50);
  }

  @Test
  void filtersBySubjectAndRefusesAnotherFilter() {
    DurableTopic<String> topic = declare("shop");
    for (String subject : List.of("us.a", "eu.b", "us.c")) {
      Wait.value(topic.publish(subject, Meta.key("k").subject(subject)));
    }
    var inbox = new Inbox<String>();

    topic.consumer("europe").subject("eu.*").start(inbox);

    assertThat(inbox.take().value()).isEqualTo("eu.b");
    network.awaitCaughtUp(topic, "europe");
    assertThat(inbox.size()).isZero();
    assertThat(Wait.failure(topic.consumer("europe").start(inbox).ended()))
        .hasMessageContaining("filters by the subjects [eu.*]");
    assertThat(Wait.failure(topic.createSubscription("europe", Start.now(), "eu.*", "us.*")))
        .hasMessageContaining("exists with only the subjects [eu.*]");
  }

  @Test
  void gainsASubjectAtItsPositionAndLosesItAgain() {
    DurableTopic<String> topic = declare("shop");
    var inbox = new Inbox<String>();
    Consumer<String> publish = text -> Wait.value(topic.publish(text, Meta.key("k").subject(text)));
    List.of("paid", "placed").forEach(publish);
    DurableConsumer first = topic.consumer("billing").subject("placed").start(inbox);
    assertThat(inbox.take().value()).isEqualTo("placed");
    first.close();
    List.of("paid", "shipped").forEach(publish);

    DurableConsumer second =
        topic.consumer("billing").subject("placed").subject("paid").start(inbox);
    assertThat(inbox.take().sequence()).isEqualTo(3);
    second.close();

    List.of("paid", "placed").forEach(publish);
    topic.consumer("billing").subject("placed").retry(1, QUICK).start(inbox);
    Wait.until(
        "the earlier release holds the event back",
        () -> Wait.value(topic.status()).subscriptions().getFirst().blockedCount() == 1);
    assertThat(inbox.size()).isZero();
    assertThat(Wait.failure(topic.removeSubjects("billing", "paid", "placed")))
        .hasMessageContaining("but not all");
    Wait.value(topic.removeSubjects("billing", "paid"));
    assertThat(inbox.take().value()).isEqualTo("placed");
    assertThat(replay(topic.deadLetters(), Start.beginning())).isEmpty();
  }

  @Test
  void anUnreadableEventHoldsBackItsKeyUntilAFixedReleaseReadsIt() {
    DurableTopic<String> topic = declare("shop");
    Wait.value(topic.publish("one", Meta.key("a")));
    Wait.value(topic.publish("2", Meta.key("a")));
    Wait.value(topic.publish("3", Meta.key("b")));
    var numbers = new Inbox<Integer>();
    DurableConsumer faulty =
        start("faulty")
            .topic(topic.name(), Codec.json(Integer.class))
            .durable()
            .consumer("billing")
            .start(numbers);

    assertThat(numbers.take().value()).isEqualTo(3);
    faulty.close();
    var texts = new Inbox<String>();
    topic.consumer("billing").start(texts);

    assertThat(List.of(texts.take().value(), texts.take().value())).containsExactly("one", "2");
    assertThat(numbers.size()).isZero();
    assertThat(replay(topic.deadLetters(), Start.beginning())).isEmpty();
  }

  @Test
  void aLongBacklogBehindAFailingEventDelaysNoOtherKeyOfItsBucket() {
    DurableTopic<String> topic = declare("shop");
    String padding = "x".repeat(500_000);
    for (int number = 0; number < 50; number++) {
      Wait.value(topic.publish(padding + number, Meta.key("Aa")));
    }
    IntStream.range(0, 40).forEach(key -> Wait.value(topic.publish("", Meta.key("k" + key))));
    Wait.value(topic.publish("", Meta.key("BB"))); // It has the same hash code as "Aa".
    var isBroken = new AtomicBoolean(true);
    var others = new AtomicInteger();
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();

    topic
        .consumer("billing")
        .start(
            message -> {
              if (message.value().isEmpty()) {
                others.incrementAndGet();
              } else if (isBroken.get()) {
                throw new IllegalStateException("no such customer");
              } else {
                handled.add(Integer.valueOf(message.value().substring(padding.length())));
              }
            });

    Wait.until("the other keys are handled", () -> others.get() == 41);
    isBroken.set(false);
    network.awaitCaughtUp(topic, "billing");
    assertThat(handled).containsExactlyElementsOf(IntStream.range(0, 50).boxed().toList());
    assertThat(others).hasValue(41);
  }

  @Test
  void givesUpAFailingEventAndRetriesItsDeadLetterOnce() {
    DurableTopic<String> topic = declare("shop");
    var isBroken = new AtomicBoolean(true);
    Queue<String> calls = new ConcurrentLinkedQueue<>();
    topic
        .consumer("billing")
        .retry(3, QUICK)
        .start(
            message -> {
              calls.add(message.value() + message.attempt());
              if (message.value().equals("bad") && isBroken.get()) {
                throw new IllegalStateException("no such customer");
              }
            });
    Stored bad = Wait.value(topic.publish("bad", Meta.key("k").subject("s").header("h", "v")));
    Wait.value(topic.publish("next", Meta.key("k")));
    network.awaitCaughtUp(topic, "billing");

    List<Message<DeadLetter>> letters = replay(topic.deadLetters(), Start.beginning());
    DeadLetter letter = letters.getFirst().value();
    assertThat(calls).containsExactly("bad1", "bad2", "bad3", "next1");
    assertThat(letter.reason()).contains("no such customer");
    assertThat(List.of(letter.subscription(), letter.attempts(), letter.bytes().utf8()))
        .containsExactly("billing", 3, "bad");
    assertThat(List.of(letter.epoch(), letter.sequence(), letter.offset()))
        .containsExactly(bad.epoch(), bad.sequence(), bad.offset());
    assertThat(List.of(letter.meta().key(), letter.meta().subject())).containsExactly("k", "s");
    assertThat(letter.meta().headers()).containsEntry("h", "v");
    assertThat(Wait.value(topic.deadLetterStates(letters))).containsExactly(DeadLetter.State.OPEN);

    isBroken.set(false);
    Wait.until(
        "the retry has ended",
        () ->
            Wait.value(topic.retryDeadLetters(letters)).equals(List.of(DeadLetter.State.RESOLVED)));
    assertThat(calls).containsExactly("bad1", "bad2", "bad3", "next1", "bad1");
  }

  @Test
  void aDiscardedDeadLetterIsNotRetried() {
    DurableTopic<String> topic = declare("shop");
    topic.consumer("billing").startAcknowledging(message -> message.giveUp("invalid"));
    Wait.value(topic.publish("first", Meta.key("k")));
    Wait.value(topic.publish("second", Meta.key("k")));
    network.awaitCaughtUp(topic, "billing");
    List<Message<DeadLetter>> letters = replay(topic.deadLetters(), Start.beginning());
    List<Message<DeadLetter>> first = letters.subList(0, 1);

    assertThat(Wait.value(topic.discardDeadLetters(first)))
        .containsExactly(DeadLetter.State.RESOLVED);

    assertThat(Wait.value(topic.retryDeadLetters(first)))
        .containsExactly(DeadLetter.State.RESOLVED);
    assertThat(Wait.value(topic.deadLetterStates(letters)))
        .containsExactly(DeadLetter.State.RESOLVED, DeadLetter.State.OPEN);
  }

  @Test
  void blocksOnlyOneKeyAndKeepsItsAttemptsUntilItIsSkipped() {
    DurableTopic<String> topic = declare("shop");
    Queue<String> calls = new ConcurrentLinkedQueue<>();
    Supplier<DurableConsumer> join =
        () ->
            topic
                .consumer("billing")
                .retry(5, HOUR)
                .start(
                    message -> {
                      calls.add(message.value());
                      if (message.value().equals("1")) {
                        throw new IllegalStateException("stuck");
                      }
                    });
    publishNumbers(topic, 1, 200);
    DurableConsumer first = join.get();
    network.awaitSubscription(topic, "billing", status -> status.lag() == 200 / KEYS);
    first.close();

    var unused = join.get();
    awaitShares(topic, "billing", 1);
    BlockedEvent blocked = network.awaitBlocked(topic, "billing", "k1");
    assertThat(blocked.attempts()).isEqualTo(1);
    assertThat(blocked.error()).contains("stuck");
    assertThat(Wait.value(topic.skip("billing", blocked.id()))).isTrue();

    network.awaitCaughtUp(topic, "billing");
    assertInOrder(calls, 200);
    assertThat(Wait.value(topic.skip("billing", blocked.id()))).isFalse();
    assertThat(replay(topic.deadLetters(), Start.beginning()).getFirst().value().reason())
        .startsWith("skipped by an operator");
  }

  @Test
  void leavesAnUnsettledMessageToTheNextConsumer() {
    DurableTopic<String> topic = declare("shop");
    publishNumbers(topic, 1, 2);
    var inbox = new Inbox<String>();
    DurableConsumer first = topic.consumer("shipping").startAcknowledging(inbox::on);
    AcknowledgeableMessage<String> settled = inbox.takeAcknowledgeable();
    String open = inbox.take().value();
    assertThat(settled.acknowledge()).isTrue();
    first.close();

    topic.consumer("shipping").start(inbox);

    assertThat(inbox.take().value()).isEqualTo(open);
    network.awaitCaughtUp(topic, "shipping");
    assertThat(inbox.size()).isZero();
  }

  @Test
  void feedsAStreamAtItsDemand() {
    EventBus bus = start("shop");
    DurableTopic<String> topic = declare(bus);
    publishNumbers(topic, 1, 100);
    Queue<String> handled = new ConcurrentLinkedQueue<>();

    var unused =
        topic
            .consumer("export")
            .source()
            .runForeach(
                message -> {
                  handled.add(message.value());
                  message.acknowledge();
                },
                bus.peer().system());

    network.awaitCaughtUp(topic, "export");
    assertInOrder(handled, 100);
  }

  @Test
  void replaysFromTheBeginningOrATimeAndFollows() {
    DurableTopic<String> topic = declare("shop");
    assertThat(replay(topic, Start.beginning())).isEmpty();
    publishNumbers(topic, 1, 100);
    long publishedMs = System.currentTimeMillis();
    Wait.until("the clock has moved on", () -> System.currentTimeMillis() > publishedMs + 5);
    Instant later = Wait.value(topic.publish("101", Meta.key("k1"))).publishedAt();

    assertInOrder(valuesOf(replay(topic, Start.beginning())), 101);
    assertThat(valuesOf(replay(topic, Start.at(later)))).containsExactly("101");
    var inbox = new Inbox<String>();
    var following = topic.replay(Start.at(later)).following().forEach(inbox);
    assertThat(inbox.take().value()).isEqualTo("101");
    publishNumbers(topic, 102, 102);
    assertThat(inbox.take().value()).isEqualTo("102");
    following.toCompletableFuture().cancel(false);
  }

  @Test
  void createsResetsAndDeletesASubscriptionWhileItRuns() {
    DurableTopic<String> topic = declare("shop");
    publishNumbers(topic, 1, 40);
    Wait.value(topic.createSubscription("audit", Start.now()));
    publishNumbers(topic, 41, 60);
    LogStatus.Subscription idle = network.awaitSubscription(topic, "audit", it -> it.lag() == 20);
    assertThat(idle.consumers()).isZero();
    assertThat(idle.oldest()).isPresent();
    var inbox = new Inbox<String>();
    DurableConsumer consumer = topic.consumer("audit").start(inbox);
    assertThat(inbox.takeValues(20))
        .containsExactlyInAnyOrderElementsOf(BridgeFixture.numbers(41, 60));

    Wait.value(topic.resetSubscription("audit", Start.beginning()));
    assertInOrder(inbox.takeValues(60), 60);

    Wait.value(topic.deleteSubscription("audit"));
    assertThat(Wait.failure(consumer.ended())).hasMessageContaining("has been deleted");
    assertThat(Wait.value(topic.status()).subscriptions()).isEmpty();
    assertThat(Wait.failure(topic.resetSubscription("audit", Start.now())))
        .isInstanceOf(DurableException.NoSubscription.class);
    topic.consumer("audit").start(inbox);
    assertInOrder(inbox.takeValues(60), 60);
  }

  @Test
  void resetsASubscriptionWithoutConsumers() {
    DurableTopic<String> topic = declare("shop");
    publishNumbers(topic, 1, 40);
    var inbox = new Inbox<String>();
    try (var first = topic.consumer("audit").start(inbox)) {
      Wait.value(first.ready());
      inbox.takeValues(40);
    }

    Wait.value(topic.resetSubscription("audit", Start.beginning()));

    network.awaitSubscription(topic, "audit", status -> status.lag() == 40);
    topic.consumer("audit").start(inbox);
    assertInOrder(inbox.takeValues(40), 40);
  }

  @Test
  void namesTheServiceOfEachConsumer() {
    DurableTopic<String> topic = declare("shop");
    EventBus billing = start("billing");
    topicOf(billing).consumer("billing").concurrency(7).start(message -> {});

    ConsumerStatus member =
        network
            .awaitSubscription(
                topic,
                "billing",
                status -> status.members().stream().anyMatch(each -> each.concurrency() == 7))
            .members()
            .getFirst();

    assertThat(member.peer()).isEqualTo(billing.id());
  }

  @Test
  void sendsStoredEventsToLiveSubscribers() {
    DurableTopic<String> topic = declare("shop");
    Inbox<String> live = Inbox.of(start("monitor").topic(name, Codec.utf8()));
    Wait.value(topic.live().ready());

    publishNumbers(topic, 1, 2_000);

    assertInOrder(live.takeValues(2_000), 2_000);
  }

  @Test
  void deliversATombstoneWithAnyCodec() {
    EventBus bus = start("shop");
    declare(bus);
    DurableTopic<Order> orders = bus.topic(name, Codec.json(Order.class)).durable();
    Wait.value(orders.publish(new Order("o1"), Meta.key("o1")));
    Wait.value(orders.publishTombstone(Meta.key("o1")));
    var inbox = new Inbox<Order>();

    orders.consumer("cache").start(inbox);

    assertThat(inbox.take().isTombstone()).isFalse();
    Message<Order> tombstone = inbox.take();
    assertThat(tombstone.isTombstone()).isTrue();
    assertThat(tombstone.toString()).contains("key=o1", "tombstone");
    assertThatThrownBy(tombstone::value).hasMessageContaining("isTombstone");
    assertThat(replay(orders, Start.beginning()).getLast().isTombstone()).isTrue();
  }

  @Test
  void changesListsAndDeletesTheTopic() {
    EventBus bus = start("shop");
    publishNumbers(declare(bus), 1, 5);

    Wait.value(bus.catalogue().change(name, topic -> topic.withMaxAge(Duration.ofDays(30))));

    Wait.until(
        "the change is listed",
        () ->
            Wait.value(bus.catalogue().list()).stream()
                .anyMatch(topic -> topic.name().equals(name) && topic.maxAge().toDays() == 30));
    assertThat(Wait.value(bus.catalogue().delete(name))).isTrue();
    Wait.until("it is gone", () -> Wait.value(bus.catalogue().find(name)).isEmpty());
    assertThat(replay(declare(bus), Start.beginning())).isEmpty();
  }

  @Test
  void givesUpAnEventThatKeepsBreakingItsStream() {
    EventBus bus = start("shop");
    DurableTopic<String> topic = declare(bus);
    publishNumbers(topic, 1, 10);
    var letters = new Inbox<DeadLetter>();
    topic.deadLetters("export").start(letters);
    Set<String> handled = ConcurrentHashMap.newKeySet();

    var unused =
        RestartSource.onFailuresWithBackoff(
                RestartSettings.create(QUICK, QUICK, 0),
                () ->
                    topic
                        .consumer("export")
                        .retry(2, QUICK)
                        .source()
                        .map(
                            message -> {
                              if (message.value().equals("5")) {
                                throw new IllegalStateException("a planted fault");
                              }
                              handled.add(message.value());
                              return message.acknowledge();
                            }))
            .run(bus.peer().system());

    Wait.until("it is a dead letter", () -> letters.size() > 0);
    assertThat(letters.take().value().bytes().utf8()).isEqualTo("5");
    Wait.until("the others are handled", () -> handled.size() == 9);
  }

  @Test
  void givesUpNoEventWhileEveryOneBreaksItsStream() {
    EventBus bus = start("shop");
    DurableTopic<String> topic = declare(bus);
    publishNumbers(topic, 1, 2);
    var failures = new AtomicInteger(6); // Each event would otherwise use up its only attempt.
    Set<String> handled = ConcurrentHashMap.newKeySet();
    var export =
        topic
            .consumer("export")
            .retry(1, QUICK)
            .source()
            .map(
                message -> {
                  if (failures.getAndDecrement() > 0) {
                    throw new IllegalStateException("the database is down");
                  }
                  handled.add(message.value());
                  return message.acknowledge();
                });

    var unused =
        RestartSource.onFailuresWithBackoff(RestartSettings.create(QUICK, QUICK, 0), () -> export)
            .run(bus.peer().system());

    Wait.until("both are handled", () -> handled.size() == 2);
  }

  @Test
  void carriesTheContextOfAnObserverAndEndsItOnNoSharedThread() {
    var threads = new ConcurrentHashMap<String, Thread>();
    BusObserver observer =
        operation ->
            new BusObserver.Observation() {
              @Override
              public Map<String, String> headers() {
                return Map.of("trace", "7");
              }

              @Override
              public void end(Throwable failure) {
                threads.put(
                    operation.kind() + " " + operation.headers().get("trace"),
                    Thread.currentThread());
              }
            };
    DurableTopic<String> topic =
        declare(network.start("shop", builder -> builder.config(settings()).observer(observer)));
    topic.consumer("billing").start(message -> {});

    var unused = topic.publish("tea");

    Wait.until("both have ended", () -> threads.size() == 2);
    assertThat(threads).containsOnlyKeys("PUBLISH null", "PROCESS 7");
    assertThat(threads.values())
        .allMatch(it -> it.isVirtual() || it.equals(Thread.currentThread()));
  }

  @Test
  void publishesFromAnOutboxAndAppliesEachEventOnce(@TempDir Path directory) throws Exception {
    var postgres = new PostgresServer(directory);
    try {
      DataSource database = postgres.dataSource("public");
      DurableTopic<String> topic = declare("shop");
      JdbcOutbox<String> outbox = JdbcOutbox.open(database, topic);
      try (Connection connection = database.getConnection();
          var statement = connection.createStatement()) {
        statement.execute("CREATE TABLE ledger (id serial, number text)");
        connection.setAutoCommit(false);
        for (String number : BridgeFixture.numbers(1, 60)) {
          outbox.add(connection, number, Meta.key(keyOf(number)));
        }
        connection.commit();
      }
      var unused = outbox.startRelay();
      topic
          .consumer("ledger")
          .concurrency(4)
          .start(
              JdbcPositions.in(database),
              (message, connection) -> {
                try (var insert =
                    connection.prepareStatement("INSERT INTO ledger (number) VALUES (?)")) {
                  insert.setString(1, message.value());
                  insert.execute();
                }
              });
      Wait.until("all are applied", () -> ledgerOf(database).size() == 60);
      network.awaitCaughtUp(topic, "ledger");

      Wait.value(topic.resetSubscription("ledger", Start.beginning()));
      publishNumbers(topic, 61, 80);

      Wait.until("the later ones are applied", () -> ledgerOf(database).size() >= 80);
      network.awaitCaughtUp(topic, "ledger");
      assertInOrder(ledgerOf(database), 80);
    } finally {
      network.close();
      postgres.stop();
    }
  }

  private static List<String> ledgerOf(DataSource database) {
    try (Connection connection = database.getConnection();
        var statement = connection.createStatement();
        var rows = statement.executeQuery("SELECT number FROM ledger ORDER BY id")) {
      List<String> numbers = new ArrayList<>();
      while (rows.next()) {
        numbers.add(rows.getString(1));
      }
      return numbers;
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
  }
}
