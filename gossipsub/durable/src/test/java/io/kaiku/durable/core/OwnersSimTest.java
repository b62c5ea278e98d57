package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.consume.Tenure;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Leaders and owners of keys, with a lone keeper and with a group. */
class OwnersSimTest {
  private static final OwnedName LEADER = new OwnedName(OwnedName.Kind.LEADER, "report");
  private static final OwnedName KEYS = new OwnedName(OwnedName.Kind.KEYS, "shards");

  @Test
  void twoOwnersNeverWorkAtOnce() {
    SeedRunner.each(4, seed -> new Run(seed).underFaults());
  }

  @Test
  @Tag("long")
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void twoOwnersNeverWorkAtOnceInManyHistories() {
    SeedRunner.each(
        Integer.getInteger("kaiku.sim.seeds", 2_000), seed -> new Run(seed).underFaults());
  }

  @Test
  void theCheckerFindsWorkThatIgnoresALapse() {
    var run = new Run(1, 1, LEADER, 2);
    SimOwner leader = run.awaitLeader();
    leader.ignoresLapse = true;

    run.world.partition(leader);
    run.world.run(15_000);

    assertThat(run.violations).anyMatch(text -> text.contains("still works"));
  }

  @Test
  void theCheckerFindsAnEarlyRelease() {
    var run = new Run(1, 1, KEYS, 1);
    SimOwner first = run.awaitLeader();
    first.releasesEarly = true;
    first.handOverMs = 5_000;

    run.add();
    run.world.run(5_000);

    assertThat(run.violations).anyMatch(text -> text.contains("still works"));
  }

  @Test
  void theCheckerFindsAKeeperThatGrantsEveryClaim() {
    var run = new Run(1, 1, LEADER, 1);
    run.awaitLeader();
    run.world.keeper(0).tamper =
        message ->
            message instanceof DurableMessage.Grant grant
                ? new DurableMessage.Grant(
                    grant.client(),
                    grant.request(),
                    grant.version(),
                    grant.horizonMs(),
                    grant.definition(),
                    grant.progress(),
                    new DurableMessage.Leases(-1, 0, 0, List.of()),
                    null,
                    null)
                : message;

    run.add();
    run.world.run(5_000);

    assertThat(run.violations).anyMatch(text -> text.contains("is valid"));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aSuccessorStartsSoonAfterAStopOrACrash(int keepers) {
    SeedRunner.each(1, seed -> stopAndCrash(seed, keepers));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  @Tag("long")
  void aSuccessorStartsSoonInFurtherHistories(int keepers) {
    SeedRunner.each(3, seed -> stopAndCrash(seed, keepers));
  }

  private static void stopAndCrash(long seed, int keepers) {
    for (OwnedName name : List.of(LEADER, KEYS)) {
      var run = new Run(seed, keepers, name, 3);
      SimOwner stopped = run.awaitLeader();
      run.world.run(20_000 + run.world.random.nextInt(1_000));

      stopped.command(new SubscriptionMember.Stop());
      assertThat(
              run.world.runUntil(
                  "the others own all", () -> stopped.valid() == 0 && run.isAllOwned()))
          .isLessThan(1_000);
      run.world.runUntil("it has stopped", () -> stopped.hasStopped);
      run.world.run(20_000 + run.world.random.nextInt(1_000));

      run.awaitLeader().kill();
      assertThat(run.world.runUntil("the last owns all", run::isAllOwned)).isLessThan(12_000);
      assertThat(run.violations).isEmpty();
    }
  }

  @Test
  void anIdleLeaderKeepsItsTermWithoutStepsWhileCandidatesComeAndAKeeperRestarts() {
    var run = new Run(1, 3, LEADER, 1);
    SimOwner leader = run.awaitLeader();
    Tenure tenure = leader.working.getFirst();
    run.world.run(2_000);
    run.add();
    run.world.keeper(1).kill();
    run.world.run(15_000).keeper(1).start();
    run.world.run(60_000);
    long steps = run.owners.stream().mapToLong(owner -> owner.steps).sum();

    run.world.run(600_000);

    assertThat(tenure.isValidAt(run.world.net.nowMs())).isTrue();
    assertThat(run.owners.stream().mapToLong(owner -> owner.steps).sum() - steps).isLessThan(100);
  }

  @Test
  void theKeepersCreateOnlyTheirOwnTopicOfOwners() {
    DurableWorld world = DurableWorld.ordered(1, 1);

    for (String other : List.of(OwnedName.TOPIC, OwnedName.topicOf("us"))) {
      assertThat(world.operator().ask(CatalogueRequest.declare(other, DurableWorld.SPEC)).text())
          .contains("is reserved");
    }
    assertThat(
            world
                .operator()
                .declare(OwnedName.topicOf("eu"), DurableWorld.SPEC.asTable(TableRules.PLAIN))
                .spec()
                .retention())
        .isEqualTo(TopicSpec.forOwners().retention());
  }

  private static final class Run {
    final DurableWorld world;
    final List<SimOwner> owners = new ArrayList<>();
    final List<String> violations = new ArrayList<>();
    private final OwnedName name;
    private final long[] tokens = new long[BucketOffsets.BUCKETS];
    private final Map<SimOwner, Long> frozenMs = new HashMap<>();
    private int gains;

    Run(long seed) {
      this(seed, seed % 2 == 0 ? 1 : 3, seed % 4 < 2 ? LEADER : KEYS, 3);
    }

    Run(long seed, int keepers, OwnedName name, int candidates) {
      this.name = name;
      world = new DurableWorld(seed);
      world.encodesMessages = seed % 8 == 1;
      world.startOrdered(keepers, DurableWorld.SPEC);
      world.operator().declare(SimOwner.topicIn(world), TopicSpec.forOwners());
      IntStream.range(0, candidates).forEach(i -> add());
    }

    void add() {
      owners.add(
          new SimOwner(world, DurableWorld.DATA_CENTRES.get(owners.size() % 3), name, this::check));
    }

    private void check(Tenure gained) {
      gains++;
      if (gained.token() <= tokens[gained.bucket()]) {
        violations.add("the token " + gained.token() + " has not risen");
      }
      tokens[gained.bucket()] = gained.token();
      for (SimOwner other : owners) {
        if (BucketOffsets.contains(other.valid(), gained.bucket())) {
          violations.add("the tenure of " + other.name() + " is valid at " + world.net.nowMs());
        } else if (other.isAlive()
            && !isExcused(other)
            && other.working.stream().anyMatch(tenure -> tenure.bucket() == gained.bucket())) {
          violations.add(other.name() + " still works at " + world.net.nowMs());
        }
      }
    }

    /** A process cannot stop its work while it is frozen, and needs its usual time afterwards. */
    private boolean isExcused(SimOwner owner) {
      return owner.isFrozen()
          || world.net.nowMs() - frozenMs.getOrDefault(owner, Long.MIN_VALUE / 2) < 1_000;
    }

    boolean isAllOwned() {
      return owners.stream().mapToLong(SimOwner::valid).reduce(0, (some, more) -> some | more)
          == (name.equals(LEADER) ? 1 : -1);
    }

    SimOwner awaitLeader() {
      world.runUntil("all is owned", this::isAllOwned);
      world.run(3_000);
      world.runUntil("all is owned", this::isAllOwned);
      return owners.stream().filter(owner -> owner.valid() != 0).findFirst().orElseThrow();
    }

    void underFaults() {
      RandomGenerator random = world.random;
      var faults = new RandomFaults(world);
      faults.spared = SimOperator.class::isInstance;
      owners.forEach(owner -> owner.handOverMs = random.nextBoolean() ? 20 : 15_000);
      awaitLeader();
      for (int i = 0; i < 10; i++) {
        SimOwner owner =
            owners.stream()
                .filter(one -> one.valid() != 0 && random.nextBoolean())
                .findAny()
                .orElse(world.any(owners));
        switch (random.nextInt(8)) {
          case 0 -> world.partition(owner, world.any(world.keepers));
          case 1 -> world.partition(owner);
          case 2 -> owner.freeze();
          case 3 -> owner.command(new SubscriptionMember.Stop());
          default -> faults.disturb();
        }
        if (world.keepers.size() > 1 && random.nextInt(8) == 0) {
          faults.destroy();
        }
        world.run(random.nextInt(random.nextBoolean() ? 3_000 : 16_000));
        if (random.nextBoolean()) {
          heal(faults);
          world.run(random.nextInt(16_000));
        }
      }
      heal(faults);
      world.run(20_000);
      heal(faults);
      world.runUntil("all is owned again", this::isAllOwned);
      assertThat(violations).isEmpty();
      assertThat(gains).isPositive();
    }

    private void heal(RandomFaults faults) {
      owners.stream()
          .filter(SimOwner::isFrozen)
          .forEach(owner -> frozenMs.put(owner, world.net.nowMs()));
      owners.stream().filter(owner -> owner.hasStopped).forEach(SimOwner::kill);
      faults.heal();
    }
  }
}
