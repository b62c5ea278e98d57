package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimPeer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Failures that other systems have had. The page "Testing" links to their reports. */
class KnownFailuresSimTest {
  private final DurableWorld world = new DurableWorld(1, 3);
  private final SimPublisher publisher = world.addPublisher();

  /** Keepers vote only after their first lease period. */
  @BeforeEach
  void awaitTheKeepers() {
    world.run(Leases.DURATION_MS);
  }

  @Test
  void aKeeperWithDestroyedStateDeletesNoStreamAndNoSubscription() throws IOException {
    SimMember member = world.addMember();
    world.publishFor(3_000).settle();
    member.stop();
    SimKeeper damaged = world.keeper(0);
    damaged.kill();
    List<String> states =
        damaged.disk.files().stream().filter(file -> file.endsWith(".state")).toList();
    assertThat(states).isNotEmpty();
    for (String file : states) {
      damaged.disk.write(file, 0, Bytes.wrap(new byte[(int) damaged.disk.size(file)]));
    }
    damaged.start();
    assertThat(damaged.status().report().getSubscriptionsList()).isEmpty();
    world.publishFor(Leases.DURATION_MS).keeper(1).kill();
    member.start();
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    world.keeper(1).start();
    world.settle();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aRecreatedTopicDoesNotStallARunningMember() {
    SimMember member = world.addMember();
    world.publishFor(3_000).settle();
    publisher.kill();
    world.keepers.forEach(SimKeeper::wipe);
    world.keepers.forEach(SimKeeper::start);
    publisher.start();
    // The member's old leases end meanwhile.
    world.run(Leases.DURATION_MS).publishFor(1_000).run(1_000);
    world.runUntil(
        "it has handled the new events", () -> member.handled.size() == publisher.stored);
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aMemberThatMayNotRecreateItsSubscriptionFailsInsteadOfStalling() {
    List<PeerId> everyone = List.of(SimPeer.numbered(1), SimPeer.numbered(2));
    var lone =
        new DurableWorld(
            1,
            1,
            DurableWorld.WEEK,
            new Manifest.Access(everyone, everyone, everyone.subList(0, 1)));
    lone.change(SubscriptionChange.Kind.OPEN, SubscriptionChange.BEGINNING);
    SimMember reader = lone.addMember();
    lone.runUntil("it is ready", () -> reader.ready);
    lone.keeper(0).wipe();
    lone.keeper(0).start();
    lone.run(Leases.DURATION_MS);
    assertThat(reader.failure).contains("not on the topic's access list");
  }

  @Test
  void aPositionIsExactAtAKeeperThatStoredTheBatchesInAnotherOrder() {
    world.addPublisher();
    SimMember first = world.addMember();
    // The keeper in us gets the newer batches from the publishers, and then fetches the older ones.
    world.keeper(1).kill();
    world.publishFor(3_000).keeper(1).start();
    world.publishFor(Leases.DURATION_MS);
    first.stop();
    world.publishFor(2_000).run(1_000).keeper(0).kill();
    SimMember second = world.addMember();
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(List.of(first, second)).noneMatch(member -> member.handled.isEmpty());
  }

  @Test
  @Tag("long")
  void aPublisherThatStartsEndlessStreamsIsLimitedAndSparesTheOthers() {
    var lone = new DurableWorld(1, 1);
    SimPublisher restarting = lone.addPublisher();
    SimPublisher steady = lone.addPublisher();
    for (int i = 0; i < 5_000; i++) {
      restarting.publish(1);
      lone.run(20);
      restarting.kill();
      restarting.start();
    }
    assertThat(lone.keeper(0).status().report().getStreams()).isEqualTo(4_096);
    assertThat(restarting.unknown).isEmpty();
    assertThat(restarting.notStored.getLast()).contains("too many streams");
    steady.publish(1);
    lone.runUntil("the other publisher has stored an event", () -> steady.stored == 1);
  }

  @Test
  void anEventThatKeepsFailingBlocksNoOtherMember() {
    var endless =
        new SubscriptionMember.Options(
            "billing",
            List.of(),
            subject -> true,
            StartPoint.atTime(0),
            new QueuePolicy(8, Integer.MAX_VALUE, 100),
            "");
    for (int i = 0; i < 2; i++) {
      world.addMember(
          member -> {
            member.options = endless;
            member.isPoison = event -> event.number() == 1;
          });
    }
    world.run(2_000);
    // These fill the window of the member that owns their key.
    IntStream.range(0, 2_000).forEach(i -> publisher.publish("poisoned", ""));
    world.run(2_000);
    publisher.publish(200);
    world.run(2_000);
    assertThat(world.members)
        .filteredOn(member -> member.failedCallsMs.isEmpty())
        .singleElement()
        .matches(member -> member.handled.size() > 50);
    world.members.forEach(member -> member.isPoison = event -> false);
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aBacklogOfSubscriptionStateDoesNotStopReplication() {
    world.keeper(2).kill();
    SimMember member = world.addMember();
    world.publishFor(1_000);
    // Their definitions need several pages.
    for (int i = 0; i < 1_000; i++) {
      var definition =
          new Definition(
              "s" + i,
              new Generation(1, DurableWorld.EPOCH_MS, i),
              false,
              List.of("a"),
              Map.of(),
              Bytes.EMPTY,
              Definition.Options.NONE);
      world.keeper(0).receive(member.id, new Define(1, 2, definition));
    }
    world.publishFor(1_000).run(1_000);
    publisher.kill();
    world.keeper(2).start();
    world.runUntil(
        "it has the events and the subscriptions",
        () ->
            world.keeper(2).status().report().getHeld() == publisher.stored
                && world.keeper(2).status().report().getSubscriptionsList().size() == 1_001);
    world.assertEachKeeperHasEverything();
  }

  @Test
  void noEventIsSkippedBetweenTheReplayAndLiveDelivery() {
    world.net.latency(Latency.uniform(1, 100));
    List<SimClient<Replay.Demand, Tick, Replay.Event>> replays = new ArrayList<>();
    for (int i = 0; i < 400; i++) {
      publisher.publish(1);
      world.run(7);
      if (i % 20 == 0) {
        replays.add(
            new SimClient<>(
                world,
                (config, own) -> new Replay(config, StartPoint.atTime(0), true),
                new Replay.Demand(Long.MAX_VALUE)));
      }
    }
    assertThat(world.settle().acknowledged()).isEqualTo(400);
    assertThat(replays)
        .extracting(replay -> world.checker.verdictOf(DurableWorld.eventsOf(replay.events)))
        .allMatch(Verdict::isExactlyOnce);
  }

  @Test
  void theLastEventArrivesAlthoughEachKindOfItsMessagesIsLostOnce() {
    SimMember member = world.addMember();
    world.publishFor(1_000).settle();
    var pages = new AtomicInteger();
    var appends = new AtomicInteger();
    world.net.loss(
        (envelope, own) ->
            switch (envelope.message()) {
              case Append append when !append.batches().isEmpty() -> appends.incrementAndGet() <= 3;
              // The notice that the event is stable.
              case Append append -> true;
              case Page page when page.client() != 0 && !page.batches().isEmpty() ->
                  pages.incrementAndGet() == 1;
              default -> false;
            });
    publisher.publish(1);
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(pages).hasValueGreaterThan(1);
    assertThat(member.handled).hasSize((int) publisher.stored);
  }

  @Test
  void aPublisherThatIsRestoredWithItsKeyDoesNotForkItsStream() {
    world.addMember();
    world.publishFor(1_000).run(500);
    // It numbers its events from 1 again, and none of the keepers that have its history responds.
    world.keeper(0).wipe();
    world.keeper(0).start();
    world.partition(publisher, world.keeper(0));
    publisher.kill();
    publisher.start();
    world.publishFor(1_000).net.heal();
    assertThat(world.publishFor(1_000).settle()).matches(Verdict::isExactlyOnce);
    assertThat(publisher.notStored).isEmpty();
    assertThat(publisher.unknown).isEmpty();
    world.assertEachKeeperHasEverything();
  }
}
