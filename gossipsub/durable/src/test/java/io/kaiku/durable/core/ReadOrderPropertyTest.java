package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The events of publishers that have taken turns before a conversion are read in that order. */
class ReadOrderPropertyTest {

  /** Lets publishers take turns, each after the acknowledgements of the previous one. */
  private static final class Turns {
    /** It exceeds the longest one-way delay, by which a publisher's timestamps can lag. */
    private static final long PAUSE_MS = 100;

    final DurableWorld world;
    private final Map<Event, Integer> turnOf = new HashMap<>();
    private final int keepers;
    private int turn;

    Turns(long seed, int keepers) {
      this.keepers = keepers;
      world = EarlierKeeper.start(new DurableWorld(seed));
    }

    void take(SimPublisher publisher, int events) {
      turn++;
      publisher.publish(events);
      publisher.open.forEach(number -> turnOf.put(new Event(publisher.name(), number), turn));
      world.runUntil("the turn is acknowledged", publisher.open::isEmpty);
      world.run(PAUSE_MS);
    }

    /**
     * Upgrades the keepers, and starts a consumer whose one handler has the order of its reader.
     */
    SimMember consumer() {
      EarlierKeeper.stop(world, keepers, List.of());
      world.keepers.forEach(SimKeeper::start);
      world.run(20_000);
      return world.addMember(
          member ->
              member.options =
                  new SubscriptionMember.Options(
                      "billing",
                      List.of(),
                      any -> true,
                      StartPoint.atTime(SubscriptionChange.BEGINNING),
                      new QueuePolicy(1, 3, 100),
                      ""));
    }

    void assertHandledInOrder(SimMember consumer) {
      world.runUntil("all events are handled", () -> consumer.handled.size() >= turnOf.size());
      assertInOrder(consumer.handled);
    }

    void assertInOrder(List<Event> events) {
      assertThat(events).hasSize(turnOf.size());
      assertThat(
              IntStream.range(1, events.size())
                  .filter(at -> turnOf.get(events.get(at)) < turnOf.get(events.get(at - 1)))
                  .mapToObj(events::get))
          .as("events that a later turn has overtaken")
          .isEmpty();
    }
  }

  @Test
  void moreStreamsThanARequestCanNameAreReadInOrder() {
    var turns = new Turns(1, 1);
    SimPublisher service = turns.world.addPublisher();
    SimPublisher job = turns.world.addPublisher();
    turns.take(service, 20);
    for (int i = 0; i < Want.MAX_COUNT + 10; i++) {
      turns.take(job, 1);
      job.kill();
      job.start();
    }
    turns.take(service, 1);

    turns.assertHandledInOrder(turns.consumer());
  }

  @Test
  void randomTurnsAreReadInOrder() {
    SeedRunner.each(4, seed -> takeRandomTurns(seed, 12, 20));
  }

  @Test
  @Tag("long")
  void manyRandomTurnsAreReadInOrder() {
    SeedRunner.each(30, seed -> takeRandomTurns(seed, 25, seed % 15 == 0 ? 2_000 : 20));
  }

  private static void takeRandomTurns(long seed, int count, int paddingBytes) {
    var turns = new Turns(seed, seed % 2 == 0 ? 1 : 3);
    DurableWorld world = turns.world;
    Stream.generate(world::addPublisher).limit(4).forEach(one -> one.paddingBytes = paddingBytes);
    for (int turn = 0; turn < count; turn++) {
      SimPublisher publisher = world.publishers.get(world.random.nextInt(4));
      turns.take(publisher, world.random.nextInt(6) == 0 ? 1_200 : world.random.nextInt(1, 20));
      if (world.random.nextInt(4) == 0) {
        publisher.kill();
        publisher.start();
      }
    }

    turns.assertHandledInOrder(turns.consumer());
    turns.assertInOrder(world.replay(SubscriptionChange.BEGINNING));
  }

  @Test
  void aConsumerKeepsUpWithManyBusyStreamsAndFetchesEachBatchOnce() {
    var world = new DurableWorld(1, 1);
    List<Object> fetched = new ArrayList<>();
    world.keeper(0).tamper =
        message -> {
          if (message instanceof Page page) {
            fetched.addAll(page.batches());
          }
          return message;
        };
    var consumer = new SimMember(world, "us");
    consumer.start();
    List<SimPublisher> publishers = Stream.generate(world::addPublisher).limit(50).toList();
    world.run(2_000);

    for (int i = 0; i < 300; i++) {
      publishers.get(i % publishers.size()).publish(1);
      world.run(10);
      assertThat(i - consumer.handled.size()).as("events in transit").isLessThan(40);
    }

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(fetched).hasSize(300);
  }
}
