package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Leader;
import io.kaiku.durable.core.group.GroupLog.Snapshot;
import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.harness.Wait;
import io.kaiku.keepergroup.TestGroup.Member;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import java.util.stream.Stream;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.FileUtils;
import org.apache.ratis.util.LifeCycle;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

@Execution(ExecutionMode.CONCURRENT)
class GroupLogTest {
  private static final Bytes TABLES = Bytes.utf8("tables".repeat(200_000));

  @AutoClose private TestGroup group;

  @BeforeEach
  void start(@TempDir Path root) {
    group = new TestGroup(root, TestGroup.FAST);
    group.start();
  }

  @Test
  void replacesALeaderThatIsCutOffWhileItProposes() {
    Member old = group.leader();
    old.isCutOff = true;
    long term = old.leader.term();
    Wait.until(
        "the leader steps down",
        () -> {
          old.log.propose(term, Bytes.utf8("lost"));
          return !old.leads();
        });
    group.leader().log.propose(term, Bytes.utf8("of an old term"));
    long index = group.commit("kept");
    old.isCutOff = false;

    old.awaitEntry(index);
    assertThat(old.entries.values()).containsOnly(Bytes.utf8("kept"));
    assertThat(old.drops).hasPositiveValue();
  }

  @Test
  void onlyTheLeaderOfTheLatestTermIsConfirmed() {
    Member old = group.leader();
    long term = old.leader.term();
    List<Member> others = group.without(old);
    group.commit("first");
    Wait.until("the leader has been polled", () -> old.log.isCurrent(term));
    assertThat(others)
        .noneMatch(other -> other.log.isCurrent(term))
        .allMatch(other -> other.log.isWithin(other.log.replica(), term))
        .noneMatch(other -> other.log.isWithin(old.log.replica(), term));

    old.isCutOff = true;
    group.commit("second");

    assertThat(others).noneMatch(other -> other.log.isWithin(other.log.replica(), term));
  }

  @Test
  @Tag("long")
  void handsOverAndTakesRemovedMembersBack() {
    Member successor = group.without(group.leader()).getFirst();
    Voter removed = successor.voter();
    Wait.until(
        "the successor leads",
        () -> {
          group.leader().log.handOver(removed);
          return successor.leads();
        });
    assertThat(successor.voters).hasSize(3);

    TestKeeper.setVoters(group.members, group.without(successor));
    Wait.until("the former leader has a new copy", () -> !successor.voter().equals(removed));
    TestKeeper.setVoters(group.members, group.members);

    Member follower = group.without(group.leader()).getFirst();
    TestKeeper.setVoters(group.members, group.without(follower));
    Wait.until("the follower has lost its leader", () -> follower.leader.peer() == null);
    long index = group.commit("missed");
    TestKeeper.setVoters(group.members, group.members);
    follower.awaitEntry(index);
  }

  @Test
  void releasesTheEntriesThatItRepeatsAfterARestart() {
    Member follower = group.without(group.leader()).getFirst();
    for (int i = 0; i < 40; i++) {
      follower.awaitEntry(group.commit("entry " + i + " ".repeat(3_000)));
    }
    follower.isCutOff = true;
    follower.log.close();
    follower.entries.clear();

    follower.open(false);
    Wait.until("the entries are repeated", () -> follower.entries.size() >= 30);
    var repeated =
        follower.entries.values().stream()
            .limit(20)
            .map(entry -> new WeakReference<>(entry.array()))
            .toList();
    follower.entries.clear();

    Wait.until(
        "the log releases them",
        () -> {
          System.gc();
          return repeated.stream().anyMatch(entry -> entry.refersTo(null));
        });
  }

  @Test
  void closesWhileTheThreadThatEvictsSegmentsIsBlocked() throws ReflectiveOperationException {
    Member follower = group.without(group.leader()).getFirst();
    follower.awaitEntry(group.commit("first"));
    var division =
        (RaftServer.Division)
            RatisInternals.read(RatisInternals.read(follower.log, "server"), "division");
    Object eviction = RatisInternals.read(division.getRaftLog(), "cacheEviction");
    var lock = (Lock) RatisInternals.read(RatisInternals.read(eviction, "awaitForSignal"), "lock");
    String thread = eviction.toString();
    assertThat(isRunning(thread)).isTrue();

    lock.lock();
    try {
      follower.log.close();
      assertThat(division.getInfo().getLifeCycleState()).isEqualTo(LifeCycle.State.CLOSED);
    } finally {
      lock.unlock();
    }

    Wait.until("the thread has ended", () -> !isRunning(thread));
    follower.open(false);
    follower.awaitEntry(group.commit("second"));
  }

  private static boolean isRunning(String thread) {
    return Thread.getAllStackTraces().keySet().stream()
        .anyMatch(any -> any.getName().equals(thread));
  }

  @Test
  void rejoinsOnceAfterLosingEntries() throws IOException {
    Member founder = group.members.getFirst();
    long index = group.commit("first");
    founder.awaitEntry(index);
    Voter damaged = founder.voter();
    founder.log.close();
    for (SegmentFile segment :
        SegmentFile.list(founder.directory.segments(founder.directory.identity()))) {
      FileUtils.truncateFile(segment.path().toFile(), 20);
    }

    founder.open(true);
    Voter fresh = founder.voter();
    founder.log.close();
    founder.open(true);

    assertThat(founder.voter()).isEqualTo(fresh).isNotEqualTo(damaged);
    assertThat(founder.directory.identity().isFounder()).isFalse();
    assertThat(founder.directory.aside()).isNotEmptyDirectory();
    Wait.until(
        "it knows that it has no vote", () -> founder.log.condition() == GroupLog.Condition.BLANK);

    saveSnapshot(group.without(founder), index);
    TestKeeper.setVoters(group.members, group.members);
    founder.awaitEntry(group.commit("second"));
    assertThat(founder.log.condition()).isEqualTo(GroupLog.Condition.NORMAL);
    assertThat(founder.snapshot).isEqualTo(new Snapshot(index, TABLES));
  }

  @Test
  void replacesTheUncommittedEntriesOfADeposedLeaderByASnapshot() throws IOException {
    Member old = group.leader();
    Voter voter = old.voter();
    old.isCutOff = true;
    for (int i = 0; i < 30; i++) {
      old.log.propose(old.leader.term(), Bytes.utf8("lost"));
    }
    long first = group.commit("first");
    long second = group.commit("second");
    long third = group.commit("third");
    saveSnapshot(group.without(old), first);
    saveSnapshot(group.without(old), second);
    for (Member other : group.without(old)) {
      Path segments = other.directory.segments(other.directory.identity());
      Wait.until(
          "the log is purged",
          () -> segments.toFile().list((parent, name) -> name.startsWith("log_0-")).length == 0);
    }
    old.isCutOff = false;

    old.awaitEntry(third);
    assertThat(old.snapshot).isEqualTo(new Snapshot(second, TABLES));
    assertThat(old.voter()).isEqualTo(voter);
    assertThat(old.volume.synced).containsSequence(LogStorage.INCOMING_FILE, "snapshots");
    assertThat(
            SegmentFile.list(old.directory.segments(old.directory.identity())).getFirst().first())
        .isEqualTo(second + 1);
  }

  @Test
  @Tag("long")
  void keepsItsLogThroughAFullDisk() {
    Member full = group.leader();
    Voter voter = full.voter();
    full.volume.isFull = true;
    // The first entry fills its segment, so the second needs a new one.
    group.commit("x".repeat(5_000));
    long index = group.commit("second");
    Wait.until("the log fails", () -> full.log.failure().isPresent());
    assertThat(full.log.failure().orElseThrow()).contains("No space left", "enlarge the disk");

    full.volume.isFull = false;

    full.awaitEntry(index);
    Wait.until("the failure ends", () -> full.log.failure().isEmpty());
    assertThat(full.voter()).isEqualTo(voter);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void reportsALackOfSpaceWhileItStillCommits(boolean inStore) {
    for (Member member : group.members) {
      Path log = member.directory.root();
      member.volume.smallDisk = inStore ? log.getParent() : log;
    }
    Member leader = group.leader();
    Wait.until("it reports", () -> leader.log.condition() == GroupLog.Condition.LOW_ON_SPACE);

    assertThat(group.commit("delete")).isPositive();

    leader.volume.smallDisk = null;
    Wait.until("it has space", () -> leader.log.condition() == GroupLog.Condition.NORMAL);
  }

  @Test
  void neitherSkipsNorHoardsEntriesForAKeeperThatDoesNotPoll() {
    Member slow = group.without(group.leader()).getFirst();
    slow.isStalled = true;
    Bytes entry = Bytes.wrap(new byte[GroupLog.MAX_ENTRY_BYTES]);
    List<Long> indexes = Stream.generate(() -> group.commit(entry)).limit(12).toList();
    assertThat(slow.receivedBytes).hasValueLessThan(9L * entry.size());

    slow.isStalled = false;
    slow.wake();

    slow.awaitEntry(indexes.getLast());
    assertThat(slow.entries.keySet()).containsAll(indexes);
  }

  @Test
  @Tag("long")
  void stepsDownIfItsKeeperDoesNotLearnThatItLeads() {
    Member other = group.leader();
    Member stalled = group.without(other).getFirst();
    stalled.isStalled = true;
    Wait.until(
        "the stalled member leads",
        () -> {
          group.members.forEach(member -> member.log.handOver(stalled.voter()));
          return stalled.id.equals(other.leader.peer());
        });
    Leader useless = other.leader;

    Wait.until("its term ends", () -> !other.leader.equals(useless));
  }

  /** The threads that can wait for a disk. */
  enum Hung {
    KEEPER,
    WRITER,
    SNAPSHOTS
  }

  @ParameterizedTest
  @EnumSource
  void aLeaderThatHangsIsReplacedAndReturns(Hung thread) {
    // The next entry needs a new segment, and so a sync of the directory.
    long index = group.commit("x".repeat(5_000));
    Member old = group.leader();
    var disk = new CompletableFuture<Boolean>();
    try {
      old.volume.beforeSync = thread == Hung.KEEPER ? () -> {} : disk::join;
      switch (thread) {
        case KEEPER -> old.log.keepAlive();
        case WRITER -> old.log.propose(old.leader.term(), Bytes.utf8("stuck"));
        case SNAPSHOTS -> old.log.saveSnapshot(index, TABLES);
      }

      index = TestKeeper.commit(group.without(old), Bytes.utf8("later"));

      if (thread != Hung.KEEPER) {
        Wait.until("it reports", () -> old.log.condition() == GroupLog.Condition.HUNG);
        assertThat(old.log.failure()).isPresent();
      }
    } finally {
      disk.complete(true);
    }
    old.awaitEntry(index);
    Wait.until("it is well", () -> old.log.failure().isEmpty());
  }

  static void saveSnapshot(List<Member> members, long index) {
    for (Member member : members) {
      member.awaitEntry(index);
      member.log.saveSnapshot(index, TABLES);
    }
    // The file appears before its directory is synced, but the log offers it only afterwards.
    Wait.until(
        "the snapshots are saved",
        () -> members.stream().allMatch(member -> snapshotIndexOf(member) == index));
  }

  private static long snapshotIndexOf(Member member) {
    try {
      var server = (LogServer) RatisInternals.read(member.log, "server");
      var snapshot = server == null ? null : server.machine.getLatestSnapshot();
      return snapshot == null ? -1 : snapshot.getIndex();
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(e.getMessage(), e);
    }
  }
}
