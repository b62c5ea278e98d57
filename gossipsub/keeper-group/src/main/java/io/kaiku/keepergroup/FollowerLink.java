package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection of a {@link PipelinedAppender} to its follower. While the follower is unreachable
 * or backlogged, it gets only empty probes.
 */
final class FollowerLink {
  private static final Logger LOG = LoggerFactory.getLogger(FollowerLink.class);
  private static final Backoff PAUSE = new Backoff(25, 400);
  private static final long WARN_AFTER_MS = 10_000;

  /**
   * The most commit notices in flight, which leaves room on the substream for the appender's
   * requests.
   */
  private static final int MAX_NOTICES = 8;

  /** Entries that follow each other within this time announce the commits of the earlier ones. */
  private static final long STEADY_MS = 20;

  // The same for large requests, which take longer to fill.
  private static final long LARGE_STEADY_MS = 100;
  private static final int LARGE_BYTES = 256 << 10;

  static final long TRANSFER_CHECK_MS = 100;

  /** A link may be as slow as 1 Mbit/s. */
  private static final int MIN_BYTES_PER_CHECK = 12_500;

  final LogAppender appender;

  private final PeerId peer;
  private final RaftTransport transport;
  private final ServerFate fate;
  private final AtomicLong sentCommit = new AtomicLong(-1);
  private final Semaphore notices = new Semaphore(MAX_NOTICES);

  /** A heartbeat that follows the last entry sent, or null if the follower is not responding. */
  private volatile @Nullable AppendEntriesRequestProto notice;

  /** Until when further entries are expected. */
  private volatile long steadyUntilMs = Long.MIN_VALUE;

  private volatile long entriesSentMs = Long.MIN_VALUE;
  private volatile boolean isBacklogged;

  /** The last failure, until a probe has succeeded. */
  private volatile @Nullable Exception failure;

  // Only the appender's thread uses the following fields.
  private boolean hasWarned;
  private long pauseMs = PAUSE.minMs();
  private long watchedCall = -1;
  private long transferEndMs;
  private long receivedBytes;

  FollowerLink(LogAppender appender, RaftTransport transport, ServerFate fate) {
    this.appender = appender;
    this.peer = RaftIds.voterOf(appender.getFollowerId().toByteString()).peer();
    this.transport = transport;

    this.fate = fate;
  }

  long silenceMs() {
    return appender.getFollower().getLastRpcResponseTime().elapsedTimeMs();
  }

  long matchIndex() {
    return appender.getFollower().getMatchIndex();
  }

  /** Returns whether the follower may be sent entries. Thread-safe. */
  boolean isReady() {
    return failure == null && !isBacklogged && !fate.isStopped();
  }

  /** Sends a request without blocking. Calls must not overlap. Any error fails the future. */
  CompletableFuture<Bytes> append(AppendEntriesRequestProto request) {
    CompletableFuture<Bytes> response =
        CompletableFuture.completedFuture(request)
            .thenCompose(same -> transport.call(peer, RaftFrames.encodeAppend(same)));
    sentCommit.set(request.getLeaderCommit());
    if (request.getEntriesCount() > 0) {
      long nowMs = nowMs();
      long steadyMs = request.getSerializedSize() < LARGE_BYTES ? STEADY_MS : LARGE_STEADY_MS;
      steadyUntilMs = entriesSentMs > nowMs - steadyMs ? nowMs + steadyMs : nowMs;
      entriesSentMs = nowMs;
      notice =
          request.toBuilder()
              .clearEntries()
              .setPreviousLog(TermIndex.valueOf(request.getEntriesList().getLast()).toProto())
              .build();
    }
    return response;
  }

  /**
   * Runs every {@link #TRANSFER_CHECK_MS} for the oldest request without a reply. The follower
   * cannot reply while a large one is on its way, so anything else that it sends, such as its
   * pulses, counts as a response.
   */
  void watchTransfer(long callId, int bytes) {
    if (bytes < MIN_BYTES_PER_CHECK) {
      return;
    }
    long before = receivedBytes;
    receivedBytes = transport.receivedBytes(peer);
    if (callId != watchedCall) {
      watchedCall = callId;
      transferEndMs = nowMs() + bytes / MIN_BYTES_PER_CHECK * TRANSFER_CHECK_MS;
    } else if (receivedBytes != before && nowMs() <= transferEndMs) {
      appender.getFollower().updateLastRpcResponseTime();
    }
  }

  static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  InstallSnapshotReplyProto install(InstallSnapshotRequestProto request)
      throws IOException, InterruptedException {
    var reply =
        OutboundRpc.replyOf(
            InstallSnapshotReplyProto.parser(),
            exchange(RaftFrames.encode(RaftFrames.SNAPSHOT, request)));
    if (reply.getResult() == InstallSnapshotResult.NOT_LEADER) {
      throw deposed(reply.getTerm());
    }
    appender.getFollower().updateLastRpcResponseTime();
    return reply;
  }

  /** Sends a request, and waits until its response is complete. */
  private CompletableFuture<Bytes> exchange(Bytes request) throws InterruptedException {
    requireRunning();
    long callId = CallId.getAndIncrement();
    CompletableFuture<Bytes> response = transport.call(peer, List.of(request));
    var done = new CountDownLatch(1);
    var unused = response.whenComplete((frame, cause) -> done.countDown());
    do {
      watchTransfer(callId, request.size());
    } while (!done.await(TRANSFER_CHECK_MS, TimeUnit.MILLISECONDS));
    return response;
  }

  /**
   * Sends a commit index in a heartbeat whose reply is ignored. A heartbeat of the appender would
   * take the place of the next entries in its window. Thread-safe.
   *
   * @return false if it leaves that to the next entries, and must be called again in case none
   *     follow
   */
  boolean announceCommit(long commitIndex) {
    AppendEntriesRequestProto heartbeat = notice;
    if (heartbeat == null) {
      return true;
    }
    if (nowMs() < steadyUntilMs) {
      return false;
    }
    long index = Math.min(commitIndex, heartbeat.getPreviousLog().getIndex());
    if (index > sentCommit.get() && notices.tryAcquire()) {
      sentCommit.set(index);
      var unused =
          transport
              .call(
                  peer,
                  RaftFrames.encodeAppend(heartbeat.toBuilder().setLeaderCommit(index).build()))
              .whenComplete((response, cause) -> notices.release());
    }
    return true;
  }

  /** Probes the follower until it takes entries, with the header and the term of a heartbeat. */
  void awaitReady(AppendEntriesRequestProto heartbeat) throws InterruptedException {
    var probe = RaftFrames.probe(heartbeat.getServerRequest(), heartbeat.getLeaderTerm());
    while (!isReady()) {
      backOff();
      try {
        appendReply(exchange(RaftFrames.encode(RaftFrames.APPEND, probe)));
        failure = null;
      } catch (IOException e) {
        onFailure(e);
      }
    }
    pauseMs = PAUSE.minMs();
    if (hasWarned) {
      hasWarned = false;
      LOG.info("the keeper {} receives the group's log again", peer);
    }
  }

  /** Ends the appender's thread if its server or its term has ended. */
  void requireRunning() throws InterruptedException {
    if (fate.isStopped() || !appender.isRunning()) {
      // Ratis logs an error if an appender ends without having been stopped.
      var unused = appender.stopAsync();
      throw new InterruptedException();
    }
  }

  /** Returns the reply in a response that is complete. Thread-safe. */
  AppendEntriesReplyProto appendReply(CompletableFuture<Bytes> response) throws IOException {
    var reply = OutboundRpc.replyOf(AppendEntriesReplyProto.parser(), response);
    if (reply.getResult() == AppendResult.NOT_LEADER) {
      throw deposed(reply.getTerm());
    }
    isBacklogged = response.join().at(0) == RaftFrames.BACKLOGGED;
    appender.getFollower().updateLastRpcResponseTime();
    return reply;
  }

  /**
   * Reports a follower's term to Ratis, and returns the exception to throw. If the appender
   * reported the term, it would take the server's lock, which Ratis holds for five seconds while it
   * steps down and waits for the appender.
   */
  private IOException deposed(long term) {
    try {
      appender.getLeaderState().onFollowerTerm(appender.getFollower(), term);
    } catch (IllegalStateException e) {
      // The server has already left the term in which it led.
    }
    return new IOException("it follows another leader in term " + term);
  }

  /** Stops the entries until a probe has succeeded. Thread-safe. */
  void onFailure(Exception cause) {
    failure = cause;
    notice = null;
  }

  private void backOff() throws InterruptedException {
    Exception cause = failure;
    if (cause == null) {
      return;
    }
    if (!hasWarned && silenceMs() > WARN_AFTER_MS && pauseMs > PAUSE.minMs()) {
      hasWarned = true;
      LOG.warn(
          "the keeper {} does not receive the group's log: {}; check that it runs and can be"
              + " reached, or replace it",
          peer,
          Causes.describe(cause));
    }
    fate.pause(pauseMs);
    pauseMs = PAUSE.nextMs(pauseMs);
  }
}
