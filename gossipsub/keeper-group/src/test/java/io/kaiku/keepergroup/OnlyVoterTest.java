package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.harness.Wait;
import io.kaiku.keepergroup.TestGroup.Member;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OnlyVoterTest {
  /**
   * If it forgot the change in a power loss, it could lead beside the two voters that it has added.
   */
  @Test
  void sendsAChangeOfTheVotersOnlyAfterSyncingIt(@TempDir Path root) {
    try (var group = new TestGroup(root, TestGroup.FAST)) {
      Member founder = group.members.getFirst();
      group.members.forEach(member -> member.open(member.equals(founder)));
      var all = new Voters(group.members.stream().map(Member::voter).toList(), List.of());
      var promotions = new AtomicInteger();
      founder.onSend = request -> promotions.addAndGet(ListenerTest.promotes(request) ? 1 : 0);
      // The next entry needs a new segment, and so a sync of the directory.
      group.commit("x".repeat(5_000));
      var disk = new CompletableFuture<Boolean>();
      founder.volume.beforeSync = disk::join;

      try {
        Wait.until(
            "the change waits for the disk",
            () -> {
              founder.setVoters(all);
              return founder.log.condition() == GroupLog.Condition.HUNG;
            });
        assertThat(promotions).hasValue(0);
      } finally {
        disk.complete(true);
      }

      TestKeeper.setVoters(group.members, group.members);
      assertThat(promotions).hasPositiveValue();
    }
  }
}
