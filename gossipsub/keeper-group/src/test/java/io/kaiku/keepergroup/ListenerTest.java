package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.harness.Wait;
import io.kaiku.keepergroup.TestGroup.Member;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** One voter with two listeners, on real Ratis. */
@Execution(ExecutionMode.CONCURRENT)
class ListenerTest {
  @AutoClose private TestGroup group;
  private Member founder;
  private List<Member> listeners;

  @BeforeEach
  void start(@TempDir Path root) {
    group = new TestGroup(root, TestGroup.FAST);
    founder = group.members.getFirst();
    listeners = group.without(founder);
    group.members.forEach(member -> member.open(member.equals(founder)));
    TestKeeper.setVoters(group.members, List.of(founder), listeners);
  }

  @Test
  void theVoterNeedsNoListenerThroughSnapshotsAndARestart() {
    listeners.forEach(listener -> listener.isCutOff = true);
    GroupLogTest.saveSnapshot(List.of(founder), group.commit("x".repeat(5_000)));
    GroupLogTest.saveSnapshot(List.of(founder), group.commit("y".repeat(5_000)));
    GroupLogTest.saveSnapshot(List.of(founder), group.commit("z"));
    founder.log.close();
    founder.open(false);
    long index = group.commit("alone");

    listeners.forEach(listener -> listener.isCutOff = false);

    listeners.forEach(listener -> listener.awaitEntry(index));
    assertThat(founder.voters).hasSize(1);
    assertThat(founder.listeners).hasSize(2);
  }

  @Test
  void promotedListenersElectOneOfThem() {
    GroupLogTest.saveSnapshot(List.of(founder), group.commit("before"));
    TestKeeper.setVoters(group.members, group.members);
    long first = group.commit("first");
    listeners.forEach(listener -> listener.awaitEntry(first));

    founder.isCutOff = true;

    assertThat(group.commit("second")).isGreaterThan(first);
  }

  @Test
  void aListenerThatHasMissedItsPromotionVotes() {
    long first = group.commit("first");
    listeners.forEach(listener -> listener.awaitEntry(first));
    Member listener = listeners.getFirst();
    listener.log.close();
    listener.open(false);
    var all = new Voters(group.members.stream().map(Member::voter).toList(), List.of());

    founder.onSend =
        request -> {
          if (promotes(request)) {
            founder.isCutOff = true;
          }
        };
    Wait.until(
        "only the founder has the promotion",
        () -> {
          founder.setVoters(all);
          return founder.isCutOff;
        });
    Wait.until("it has stepped down", () -> !founder.leads());
    founder.onSend = request -> {};
    listeners.getLast().isCutOff = true;

    founder.isCutOff = false;

    assertThat(group.commit("second")).isGreaterThan(first);
    Wait.until("the promotion is complete", () -> listener.voters.size() == 3);
  }

  static boolean promotes(Bytes request) {
    try {
      return request.at(0) == RaftFrames.APPEND
          && RaftFrames.parse(AppendEntriesRequestProto.parser(), request.slice(1))
              .getEntriesList()
              .stream()
              .anyMatch(entry -> entry.getConfigurationEntry().getPeersCount() == 3);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
