package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SlowLinkTest {
  /** The timeouts are long, so that a busy machine causes no election. */
  @Test
  void anEntryThatTakesSeveralElectionTimeoutsCausesNoElection(@TempDir Path root) {
    try (var group = new TestGroup(root, new RatisSettings(3_000, 3_200, 8 << 20))) {
      group.start();
      TestGroup.Member leader = group.leader();
      GroupLog.Leader before = leader.leader;
      Wait.until(
          "all know the leader",
          () -> group.members.stream().allMatch(member -> before.equals(member.leader)));
      group.members.forEach(member -> member.bytesPer20Ms = 8 << 10);
      Bytes entry = Bytes.wrap(new byte[GroupLog.MAX_ENTRY_BYTES]);

      leader.log.propose(before.term(), entry);

      Wait.until(
          "it is committed or a member has lost its leader",
          () ->
              leader.entries.containsValue(entry)
                  || group.members.stream().anyMatch(member -> !before.equals(member.leader)));
      assertThat(group.members).allMatch(member -> before.equals(member.leader));
    }
  }
}
