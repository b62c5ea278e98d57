package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** An ordered topic under random faults, while an operator changes the topics and the keepers. */
class OrderedFaultsSimTest {
  private static final String SCRATCH = "scratch";

  /** What the keepers are, or become. */
  enum Story {
    LONE(1, 1_100),
    GROUP(3, 150),
    GROWTH(1, 100),
    LONE_CONVERSION(1, 550),
    GROUP_CONVERSION(3, 100);

    final int keepers;
    final int seeds;

    Story(int keepers, int seeds) {
      this.keepers = keepers;
      this.seeds = seeds;
    }

    boolean converts() {
      return this == LONE_CONVERSION || this == GROUP_CONVERSION;
    }
  }

  @ParameterizedTest
  @EnumSource
  void nothingIsLostReorderedOrStoredTwice(Story story) {
    SeedRunner.each(1, seed -> new Run(story, seed).check(8));
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void manyRunsLoseNothing(Story story) {
    SeedRunner.each(
        Integer.getInteger("kaiku.sim.seeds", story.seeds), seed -> new Run(story, seed).check(14));
  }

  private static final class Run {
    private final Story story;
    private final DurableWorld world;
    private final RandomGenerator random;
    private final RandomFaults faults;
    private final SimOperator operator;
    private final List<Event> withIds = new ArrayList<>();

    /**
     * It publishes to a topic that is created, changed and deleted, or during a conversion, dead
     * letters.
     */
    private final SimPublisher other;

    private List<SimKeeper> planned;
    private boolean isOrdered;
    private boolean isRedundant;

    /** The events that were acknowledged before their topic was deleted. */
    private List<Event> deleted = List.of();

    Run(Story story, long seed) {
      this.story = story;
      world = new DurableWorld(seed);
      random = world.random;
      world.encodesMessages = seed % 16 == 1;
      world.limits =
          new CatalogueConfig.Limits(
              8_192 << random.nextInt(5), random.nextLong(1_000, 20_000), 16, 10_000, 10_000);
      isOrdered = !story.converts();
      if (isOrdered) {
        world.startOrdered(
            story == Story.GROUP && seed % 8 == 0 ? 5 : story.keepers, DurableWorld.SPEC);
      } else {
        EarlierKeeper.start(world).addPublisher().keys = 5;
        world.addPublisher(it -> it.topic = DeadLetterRecord.topicFor(DurableWorld.TOPIC));
        world.publishFor(random.nextInt(3_000)).run(500).publishers.forEach(SimProcess::kill);
        world.publishers.removeLast();
        EarlierKeeper.stop(world, story.keepers, List.of());
        world.keepers.forEach(SimKeeper::start);
      }
      if (story == Story.GROWTH) {
        List.of("us", "ap", "eu").forEach(world::addKeeper);
      }
      planned =
          List.copyOf(world.keepers.subList(0, story == Story.GROWTH ? 3 : world.keepers.size()));
      operator = world.operator();
      faults = new RandomFaults(world);
      world.net.always(1, world::assertNoBucketHasTwoOwners);
      for (int i = 0; i < 2; i++) {
        world.addPublisher(publisher -> publisher.keys = 5);
        world.addMember(member -> member.isPoison = event -> event.number() % 37 == 0);
      }
      if (isOrdered) {
        other = world.addPublisher(publisher -> publisher.topic = SCRATCH);
      } else {
        other = (SimPublisher) world.processes.get(2);
        world.publishers.add(other);
      }
    }

    void check(int rounds) {
      publishFor(random.nextInt(story == Story.LONE_CONVERSION ? 300 : 3_000));
      for (int i = 0; i < rounds; i++) {
        isRedundant |= story.keepers > 1 && hasReachedPlan();
        if (isRedundant && random.nextInt(5) == 0) {
          faults.destroy();
        } else {
          faults.disturb();
        }
        if (random.nextBoolean()) {
          operate();
        }
        publishFor(random.nextInt(random.nextInt(8) == 0 ? 6_000 : 1_000));
        if (random.nextBoolean()) {
          faults.heal();
          publishFor(random.nextInt(story.keepers > 1 || story == Story.GROWTH ? 3_000 : 1_000));
        }
      }
      faults.heal();
      if (!isRedundant) {
        world.keepers.forEach(keeper -> keeper.clockErrorMs = 0);
      }
      completeOperations();
      verify();
    }

    private void publishFor(long durationMs) {
      for (long endMs = world.net.nowMs() + durationMs;
          world.net.nowMs() < endMs;
          world.run(random.nextInt(1 << random.nextInt(7, 11)))) {
        SimPublisher publisher = world.any(world.publishers);
        publisher.publish(random.nextInt(3));
        if (isOrdered && publisher.isAlive() && !publisher.equals(other)) {
          if (withIds.isEmpty() || random.nextBoolean()) {
            withIds.add(publisher.publishWithIdOf(null));
          } else {
            publisher.publishWithIdOf(
                random.nextBoolean() ? withIds.getLast() : world.any(withIds));
          }
        }
      }
    }

    private boolean hasReachedPlan() {
      return world.leader().filter(leader -> leader.groupStatus().progress().isEmpty()).isPresent();
    }

    private boolean needsFounding() {
      return planned.size() > 1
          && world.keepers.stream().allMatch(keeper -> keeper.logFiles == null);
    }

    private void found() {
      operator.ask(world.keeper(0), CatalogueRequest.found(SimOperator.planOf(planned, "")));
    }

    private void operate() {
      SimKeeper keeper = world.any(world.keepers);
      if (needsFounding()) {
        found();
      } else if (!isOrdered) {
        onConversion(operator.ask(keeper, CatalogueRequest.convert(DurableWorld.TOPIC, false)));
      } else if (story == Story.GROWTH
          && world.leader().isPresent()
          && random.nextInt(hasReachedPlan() ? 1 : 4) == 0) {
        planned =
            world.keepers.stream()
                .filter(one -> one.equals(keeper) || random.nextInt(3) > 0)
                .toList();
        operator.send(
            world.any(world.keepers),
            operator.requestFor(
                SimOperator.planOf(planned, random.nextBoolean() ? "" : keeper.dataCentre)));
      } else {
        changeScratch(keeper);
      }
    }

    private void onConversion(CatalogueReply reply) {
      if (!isOrdered && reply.outcome() == Outcome.DONE) {
        isOrdered = true;
        world.checker.requireTopicOrder();
      }
    }

    private void changeScratch(SimKeeper keeper) {
      List<TopicEntry> found = operator.ask(keeper, CatalogueRequest.find(SCRATCH)).topics();
      List<Event> acknowledged = List.copyOf(other.acknowledged);
      TopicSpec spec =
          DurableWorld.specOf(
              new Manifest.Retention(
                  random.nextLong(90, 99) * DurableWorld.DAY_MS, Long.MAX_VALUE, false),
              Manifest.Access.OPEN);
      if (found.isEmpty()) {
        operator.send(keeper, CatalogueRequest.declare(SCRATCH, spec));
      } else if (random.nextInt(3) == 0) {
        operator.send(keeper, CatalogueRequest.change(SCRATCH, found.getFirst().version(), spec));
      } else if (operator
              .ask(keeper, CatalogueRequest.delete(SCRATCH, found.getFirst().version()))
              .outcome()
          == Outcome.DONE) {
        deleted = acknowledged;
      }
    }

    private void completeOperations() {
      world.runUntil(
          "the group is founded",
          () -> {
            if (needsFounding()) {
              found();
            }
            return !needsFounding();
          });
      // The first keeper has started alone. Once removed, it needs settings that list the later
      // ones.
      SimKeeper first = world.keeper(0);
      if (story == Story.GROWTH
          && first.groupStatus().members().getFirst().problem().contains("has been removed")) {
        first.restart(first.manifest);
      }
      if (world.keepers.size() > 1) {
        operator.moveTo(SimOperator.planOf(planned, ""));
        world.keepers.stream().filter(keeper -> !planned.contains(keeper)).forEach(SimKeeper::wipe);
      }
      world.runUntil(
          "the topic is converted",
          () -> {
            publishFor(300);
            onConversion(
                operator.ask(
                    world.any(planned), CatalogueRequest.convert(DurableWorld.TOPIC, false)));
            return isOrdered;
          });
      operator.declare(SCRATCH, DurableWorld.SPEC);
    }

    private void verify() {
      for (SimPublisher publisher : world.publishers) {
        long before = publisher.published;
        world.runUntil(
            "a publisher works again",
            () -> {
              publisher.publish(publisher.open.isEmpty() ? 1 : 0);
              return !publisher.acknowledged.isEmpty()
                  && publisher.acknowledged.getLast().number() > before;
            });
      }
      world.runUntil(
          "all events are handled",
          () ->
              world.publishers.stream().allMatch(publisher -> publisher.open.isEmpty())
                  && world.checker.verdict().lost() == 0);
      assertThat(world.checker.verdict())
          .matches(Verdict::isAtLeastOnce)
          .returns(0L, Verdict::fenced);
      assertThat(world.members).extracting(member -> member.failure).containsOnly("");
      if (planned.size() >= 3) {
        verifyLiveness();
      }
      world.members.forEach(SimMember::kill);
      world.publishers.forEach(SimPublisher::kill);
      planned.forEach(this::verifyCopy);
      assertThat(world.keepers).flatMap(SimKeeper::losses).isEmpty();
    }

    /** While a majority is well, publishing and consuming succeed within a bounded time. */
    private void verifyLiveness() {
      world.processes.forEach(process -> process.clockErrorMs = 0);
      world.run(Leases.DURATION_MS);
      operator.await(SimOperator.planOf(planned, ""));
      SimKeeper unwell = random.nextBoolean() ? world.awaitLeader() : world.any(planned);
      faults.afflict(unwell);
      world.run(10_000);

      assertThat(world.publishers.getFirst().store(1)).as("time to publish").isLessThan(5_000);
      assertThat(world.runUntil("the event is handled", () -> world.checker.verdict().lost() == 0))
          .as("time to consume")
          .isLessThan(15_000);
      faults.cure(unwell);
    }

    private void verifyCopy(SimKeeper keeper) {
      world.assertComplete(keeper);
      List<Event> others = world.replayAt(keeper, other.topic);
      if (story.converts()) {
        assertThat(other.checker().verdictOf(others))
            .as("dead letters")
            .matches(Verdict::isExactlyOnce);
      } else {
        assertThat(others)
            .contains(other.acknowledged.getLast())
            .doesNotHaveDuplicates()
            .noneMatch(deleted::contains);
      }
    }
  }
}
