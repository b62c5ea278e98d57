package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.harness.Wait;
import io.kaiku.keepergroup.TestGroup.Member;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Disturbs the responses of the only follower of a real leader, which needs it for each commit. */
@Execution(ExecutionMode.CONCURRENT)
class PipelinedAppenderTest {
  /** Each such entry is a request of its own. */
  private static final String PADDING = " ".repeat(260 << 10);

  private TestGroup group;
  private Member leader;
  private Member follower;

  @BeforeEach
  void start(@TempDir Path root) {
    group = new TestGroup(root, new RatisSettings(20_000, 21_000, 8 << 20));
    leader = group.members.get(0);
    follower = group.members.get(1);
    leader.open(true);
    follower.open(false);
    TestKeeper.setVoters(List.of(leader), List.of(leader, follower));
    follower.awaitEntry(group.commit("first"));
  }

  @AfterEach
  void stop() {
    // A leader that closes would try to hand over for a whole election timeout.
    try {
      follower.onResponse = CompletableFuture::completedFuture;
      TestKeeper.setVoters(List.of(leader), List.of(leader));
    } finally {
      group.close();
    }
  }

  @Test
  void sendsWithoutWaitingForRepliesButCommitsOnlyByThem() {
    List<Runnable> held = holdReplies();
    long before = leader.appliedIndex();

    propose(5);
    Wait.until("five requests are in flight", () -> held.size() == 5);
    held.getFirst().run();
    follower.awaitEntry(before + 1);

    assertThat(leader.appliedIndex()).isEqualTo(before + 1);
    held.reversed().forEach(Runnable::run);
    leader.awaitEntry(before + 5);
  }

  @Test
  void recoversFromLostLateAndStaleReplies() {
    var random = new SplittableRandom(1);
    List<Bytes> earlier = new ArrayList<>();
    var later = CompletableFuture.delayedExecutor(30, TimeUnit.MILLISECONDS);
    follower.onResponse =
        response -> {
          synchronized (earlier) {
            earlier.add(response);
            return switch (random.nextInt(12)) {
              case 0 -> CompletableFuture.failedFuture(new IOException("lost"));
              case 1 ->
                  CompletableFuture.completedFuture(earlier.get(random.nextInt(earlier.size())));
              case 2, 3 -> CompletableFuture.supplyAsync(() -> response, later);
              default -> CompletableFuture.completedFuture(response);
            };
          }
        };
    long before = leader.appliedIndex();

    List<Bytes> proposed = propose(60);
    leader.awaitEntry(before + proposed.size());
    follower.onResponse = CompletableFuture::completedFuture;

    long last = group.commit("last");
    follower.awaitEntry(last);
    assertThat(follower.entries.subMap(before + 1, last).values())
        .containsExactlyElementsOf(proposed);
  }

  /** The appender's own heartbeats, which come much later, have a call ID of their own. */
  @Test
  void theLastCommitOfABurstIsAnnounced() {
    List<Runnable> held = holdReplies();
    long before = leader.appliedIndex();
    propose(5);
    Wait.until("five requests are in flight", () -> held.size() == 5);
    List<Long> calls = new CopyOnWriteArrayList<>();
    long nextCall = CallId.get();
    follower.onResponse =
        response -> {
          calls.add(RaftMessages.appendReply(response).getServerReply().getCallId());
          return CompletableFuture.completedFuture(response);
        };

    held.forEach(Runnable::run);

    follower.awaitEntry(before + 5);
    Wait.until(
        "a notice has had its reply", () -> calls.stream().anyMatch(call -> call < nextCall));
  }

  @Test
  void recoversFromATransportThatThrows() {
    var thrown = new AtomicInteger();
    leader.onSend =
        request -> {
          if (request.size() > PADDING.length() && thrown.getAndIncrement() == 0) {
            throw new IllegalStateException("planted");
          }
        };

    follower.awaitEntry(group.commit(PADDING));

    assertThat(thrown).hasValue(2);
  }

  @Test
  void aChangeOfTheVotersWaitsForTheEarlierRequests() throws ReflectiveOperationException {
    RaftLog log =
        ((RaftServer.Division)
                RatisInternals.read(RatisInternals.read(leader.log, "server"), "division"))
            .getRaftLog();
    List<Runnable> held = holdReplies();
    var largeRequests = new AtomicInteger();
    leader.onSend = request -> largeRequests.addAndGet(request.size() > PADDING.length() ? 1 : 0);
    long before = leader.appliedIndex();
    propose(1);
    Wait.until("a request is in flight", () -> held.size() == 1);

    Wait.until(
        "the change is in the log",
        () -> {
          leader.setVoters(new Voters(List.of(leader.voter()), List.of()));
          return log.getFlushIndex() == before + 2;
        });
    propose(5);
    Wait.until("full entries follow it", () -> log.getFlushIndex() == before + 7);

    assertThat(largeRequests).hasValue(1);
    follower.onResponse = CompletableFuture::completedFuture;
    held.getFirst().run();
    Wait.until("the change is complete", () -> leader.voters.size() == 1);
  }

  /** Returns a list that receives an action for each reply to entries, which delivers it. */
  private List<Runnable> holdReplies() {
    List<Runnable> held = new CopyOnWriteArrayList<>();
    follower.onResponse =
        response -> {
          var later = new CompletableFuture<Bytes>();
          if (RaftMessages.appendReply(response).getIsHearbeat()) {
            later.complete(response);
          } else {
            held.add(() -> later.complete(response));
          }
          return later;
        };
    return held;
  }

  private List<Bytes> propose(int count) {
    List<Bytes> entries =
        IntStream.range(0, count).mapToObj(number -> Bytes.utf8(number + PADDING)).toList();
    entries.forEach(entry -> leader.log.propose(leader.leader.term(), entry));
    return entries;
  }
}
