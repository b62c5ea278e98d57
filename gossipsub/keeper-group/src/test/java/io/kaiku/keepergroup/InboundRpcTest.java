package io.kaiku.keepergroup;

import static io.kaiku.keepergroup.RaftMessages.configuration;
import static io.kaiku.keepergroup.RaftMessages.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Sends constructed requests to one real follower. */
@Execution(ExecutionMode.CONCURRENT)
class InboundRpcTest {
  private static final Voter FIRST = new Voter(TestGroup.PEERS.get(1), 1);
  private static final Voter SECOND = new Voter(TestGroup.PEERS.get(2), 2);

  @AutoClose private TestGroup group;
  private TestGroup.Member follower;
  private RaftMessages first;
  private RaftMessages second;

  @BeforeEach
  void start(@TempDir Path root) {
    group = new TestGroup(root, new RatisSettings(600_000, 700_000, 1 << 20));
    follower = group.members.getFirst();
    follower.open(false);
    first = new RaftMessages(FIRST, follower.voter(), TestKeeper.GROUP);
    second = new RaftMessages(SECOND, follower.voter(), TestKeeper.GROUP);
    Bytes voters = first.append(0, configuration(1, 0, FIRST, SECOND, follower.voter()), 0);
    Wait.until(
        "the follower responds",
        () -> follower.respond(FIRST.peer(), voters).at(0) == RaftFrames.REPLY);
  }

  @Test
  void holdsAllRequestsUntilTheEarlierEntriesAreSynced() throws IOException {
    var stalled = new CompletableFuture<Void>();
    var resumed = new CompletableFuture<Void>();
    follower.volume.beforeSync =
        () -> {
          if (stalled.complete(null)) {
            resumed.join();
          }
        };
    Bytes old = first.append(1, entry(2, 1, Bytes.utf8("old")), 0);
    var original = respondUntilBlocked(FIRST, old);
    Wait.value(stalled);
    var repeated = respondUntilBlocked(FIRST, old);
    var replacement =
        respondUntilBlocked(SECOND, second.append(1, entry(3, 1, Bytes.utf8("new")), 1));
    boolean hasResponded = original.isDone() || repeated.isDone() || replacement.isDone();
    String vote =
        Files.readString(
            follower.directory.segments(follower.directory.identity()).resolve("raft-meta"));
    resumed.complete(null);

    assertThat(hasResponded).isFalse();
    assertThat(vote).contains("term=2");
    follower.awaitEntry(1);
    assertThat(follower.entries).containsEntry(1L, Bytes.utf8("new"));
  }

  @Test
  void consecutiveRequestsAreMergedButEachHasItsOwnReply() throws IOException {
    List<Bytes> requests =
        Stream.of(1, 2, 3, 5, 6, 4)
            .map(index -> first.append(index, 1, entry(1, index, Bytes.utf8("entry")), index - 1))
            .toList();

    List<AppendEntriesReplyProto> replies =
        follower.respond(FIRST.peer(), requests).stream().map(RaftMessages::appendReply).toList();

    assertThat(AppendRun.startOf(requests).merged().getEntriesCount()).isEqualTo(3);
    assertThat(replies)
        .map(reply -> reply.getServerReply().getCallId())
        .containsExactly(1L, 2L, 3L, 5L, 6L, 4L);
    assertThat(replies)
        .map(AppendEntriesReplyProto::getMatchIndex)
        .containsExactly(1L, 2L, 3L, -1L, -1L, 4L);
    follower.awaitEntry(3);
  }

  @Test
  void aRequestOfAnotherTermSenderOrKindIsNotMerged() throws IOException {
    Bytes start = first.append(1, entry(1, 1, Bytes.EMPTY), 0);
    for (Bytes other :
        List.of(
            first.append(1, entry(2, 2, Bytes.EMPTY), 0),
            first.append(0, entry(1, 2, Bytes.EMPTY), 0),
            second.append(1, entry(1, 2, Bytes.EMPTY), 0),
            first.vote(2),
            start,
            start.slice(0, 9),
            Bytes.EMPTY)) {
      assertThat(AppendRun.startOf(List.of(start, other)).requests()).hasSize(1);
    }
  }

  @Test
  void refusesTheRequestsOfAReplacedSubstream() {
    follower.isCurrent = false;

    assertThat(follower.respond(FIRST.peer(), first.append(1, entry(1, 1, Bytes.EMPTY), 0)).utf8())
        .endsWith("overtaken");
  }

  private FutureTask<Bytes> respondUntilBlocked(Voter from, Bytes request) {
    var response = new FutureTask<>(() -> follower.respond(from.peer(), request));
    Thread thread = Thread.ofPlatform().start(response);
    Wait.until(
        "the request waits or ends",
        () -> response.isDone() || thread.getState() == Thread.State.TIMED_WAITING);
    return response;
  }

  @Test
  void syncsItsDirectoryBeforeItVotesOrAsksForVotes() throws IOException {
    follower.volume.synced.clear();
    Bytes response = follower.respond(SECOND.peer(), second.vote(2));

    assertThat(follower.volume.synced).containsExactly("current");
    // No leader has told this member that it has caught up.
    assertThat(
            RaftFrames.parse(RequestVoteReplyProto.parser(), response.slice(1))
                .getServerReply()
                .getSuccess())
        .isTrue();

    follower.respond(FIRST.peer(), first.append(1, entry(3, 1, Bytes.utf8("entry")), 0));
    assertThat(follower.volume.synced)
        .as("one more for the term, and one for the segment")
        .hasSize(3);

    var syncsAtRequest = new CompletableFuture<Integer>();
    follower.onSend = request -> syncsAtRequest.complete(follower.volume.synced.size());
    follower.respond(
        FIRST.peer(),
        RaftFrames.encode(
            RaftFrames.START_ELECTION,
            StartLeaderElectionRequestProto.newBuilder()
                .setServerRequest(first.header())
                .setLeaderLastEntry(TermIndex.valueOf(3, 1).toProto())
                .build()));
    assertThat(Wait.value(syncsAtRequest)).isEqualTo(4);
  }

  @Test
  void confirmsNothingAfterAFailedSyncAndKeepsItsLog() {
    Bytes request = first.append(1, entry(2, 1, Bytes.utf8("entry")), 1);
    follower.volume.isFull = true;

    assertThat(follower.respond(FIRST.peer(), request).at(0)).isEqualTo(RaftFrames.REFUSED);
    assertThat(follower.respond(FIRST.peer(), request).at(0)).isEqualTo(RaftFrames.REFUSED);
    Wait.until("the log fails", () -> follower.log.failure().isPresent());
    assertThat(follower.log.failure().orElseThrow()).contains("No space left", "enlarge the disk");
    assertThat(follower.log.isFull()).isTrue();

    follower.volume.isFull = false;
    Wait.until(
        "the log reopens", () -> follower.respond(FIRST.peer(), request).at(0) == RaftFrames.REPLY);
    follower.awaitEntry(1);
    Wait.until("the failure ends", () -> !follower.log.isFull());
  }

  @Test
  void checksTheSenderTheGroupAndTheRecipient() {
    var otherGroup = new RaftMessages(FIRST, first.to(), Bytes.wrap(new byte[GroupLog.ID_BYTES]));
    var otherCopy = new RaftMessages(FIRST, new Voter(follower.id, 7), TestKeeper.GROUP);
    var stranger = new Voter(TestKeeper.identity(9).peerId(), 9);

    assertThat(follower.respond(SECOND.peer(), first.vote(2)).utf8()).endsWith("another sender");
    assertThat(follower.respond(FIRST.peer(), otherGroup.vote(2)).utf8()).endsWith("another group");
    assertThat(follower.respond(FIRST.peer(), otherCopy.vote(2)).utf8())
        .endsWith("another copy of the log");
    assertThat(
            follower
                .respond(
                    stranger.peer(),
                    new RaftMessages(stranger, first.to(), TestKeeper.GROUP).vote(2))
                .utf8())
        .endsWith("as a member");
    var random = new SplittableRandom(1);
    for (int i = 0; i < 500; i++) {
      byte[] noise = new byte[1 + random.nextInt(30)];
      random.nextBytes(noise);
      noise[0] = (byte) random.nextInt(6);
      assertThat(follower.respond(FIRST.peer(), Bytes.wrap(noise)).at(0))
          .isEqualTo(RaftFrames.REFUSED);
    }
    assertThat(follower.respond(FIRST.peer(), first.vote(2)).at(0)).isEqualTo(RaftFrames.REPLY);
  }
}
