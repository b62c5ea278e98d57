package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.keepergroup.TestGroup.Member;
import io.kaiku.kernel.bytes.Bytes;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Injects random faults while every member that believes it leads keeps proposing. */
@Tag("long")
class GroupLogFuzzTest {
  @Test
  void agreesOnEveryEntryAndKeepsEveryCopy(@TempDir Path root) {
    var random = new SplittableRandom(Long.getLong("seed", 1));
    try (var group = new TestGroup(root, TestGroup.FAST);
        var load = Executors.newSingleThreadScheduledExecutor()) {
      group.start();
      List<Voter> voters = group.members.stream().map(Member::voter).toList();
      var numbers = new AtomicLong();
      var unused =
          load.scheduleWithFixedDelay(
              () ->
                  group.members.stream()
                      .filter(Member::leads)
                      .forEach(
                          member ->
                              member.log.propose(
                                  member.leader.term(),
                                  Bytes.utf8("load " + numbers.incrementAndGet()))),
              0,
              10,
              TimeUnit.MILLISECONDS);
      for (int round = 0; round < 40; round++) {
        Member victim =
            random.nextBoolean() ? group.leader() : group.members.get(random.nextInt(3));
        switch (random.nextInt(4)) {
          case 0 -> victim.isCutOff = true;
          case 1 -> victim.volume.isFull = true;
          case 2 -> group.leader().log.handOver(victim.voter());
          default -> {
            victim.log.close();
            victim.open(false);
          }
        }
        for (int left = random.nextInt(1, 4); left > 0; left--) {
          long index = group.commit(("entry " + numbers.incrementAndGet()).repeat(300));
          GroupLogTest.saveSnapshot(group.without(victim), index);
        }
        victim.isCutOff = false;
        victim.volume.isFull = false;
        long index = group.commit("round " + round);
        group.members.forEach(member -> member.awaitEntry(index));
      }
      assertThat(group.members).map(Member::voter).isEqualTo(voters);
    }
  }
}
