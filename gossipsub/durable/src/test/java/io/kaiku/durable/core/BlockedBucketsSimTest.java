package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Keys that fail for a while with large backlogs, among members with random policies that come and
 * go.
 */
class BlockedBucketsSimTest {

  @Test
  void everyEventOfOneHistoryIsHandledOnceAndInOrder() {
    check(1, 12);
  }

  @Test
  @Tag("long")
  void everyEventIsHandledOnceAndInOrder() {
    SeedRunner.each(Integer.getInteger("kaiku.sim.seeds", 20), seed -> check(seed, 30));
  }

  private static void check(long seed, int rounds) {
    var world = new DurableWorld(seed, 1);
    RandomGenerator random = world.random;
    Map<Event, String> keys = new HashMap<>();
    Set<String> failing = new HashSet<>(Set.of("k0"));
    for (int i = 0; i < 2; i++) {
      world.addPublisher();
      world.addMember(
          member -> {
            member.use(
                new QueuePolicy(
                    1 << random.nextInt(6),
                    1 << (3 * random.nextInt(3)),
                    0,
                    QueuePolicy.UNLIMITED,
                    100,
                    0));
            member.maxHandlerMs = 3;
            member.lendableBytes = random.nextInt(2) * (8 << 20);
            member.isPoison = event -> failing.contains(keys.get(event));
          });
    }
    boolean crashes = random.nextInt(3) == 0;
    for (int round = 0; round < rounds; round++) {
      SimPublisher publisher = world.publishers.get(random.nextInt(2));
      publisher.paddingBytes = random.nextInt(3) == 0 ? 100_000 : 0;
      for (int i = publisher.paddingBytes == 0 ? 800 : 30; i > 0; i--) {
        String key = "k" + random.nextInt(1 + random.nextInt(random.nextInt(4) == 0 ? 500 : 3));
        publisher.publish(key, "");
        keys.put(new Event(publisher.name(), publisher.published), key);
      }
      world.run(random.nextInt(200, 1_500));
      SimMember member = world.members.get(random.nextInt(2));
      switch (random.nextInt(8)) {
        case 0, 1 -> failing.add("k" + random.nextInt(5));
        case 2 -> failing.remove("k" + random.nextInt(3));
        case 3 -> {
          if (crashes) {
            member.kill();
          } else if (member.isAlive()) {
            member.stop();
          }
        }
        default -> member.start();
      }
    }
    world.members.forEach(SimMember::start);
    Set<Event> free =
        keys.keySet().stream()
            .filter(event -> !failing.contains(keys.get(event)))
            .collect(Collectors.toCollection(HashSet::new));
    world.runUntil(
        "the other keys are handled",
        () -> {
          world.run(1_000).members.forEach(member -> member.handled.forEach(free::remove));
          return free.isEmpty();
        });
    if (!crashes) {
      assertThat(
              world
                  .run(3_000)
                  .keeper(0)
                  .status()
                  .report()
                  .getSubscriptionsList()
                  .getFirst()
                  .getLag())
          .isEqualTo(world.checker.verdict().lost());
    }
    failing.clear();

    assertThat(world.settle()).matches(crashes ? Verdict::isAtLeastOnce : Verdict::isExactlyOnce);
    assertThat(world.members).allMatch(member -> member.mostQueuedBytes < 24 << 20);
  }
}
