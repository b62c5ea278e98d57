package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the requests of one of Ratis's log appenders. While the follower is unreachable or
 * backlogged, it blocks the appender and sends empty probes. Otherwise the appender would repeat
 * whole requests, log a stack trace for each failure, and not even pause between snapshots.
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

  /**
   * Larger requests are never delayed, because they show that throughput matters more than latency.
   */
  private static final int MAX_STAGGERED_BYTES = 512 << 10;

  private static final long TRANSFER_CHECK_MS = 100;

  /** A link may be as slow as 1 Mbit/s. */
  private static final int MIN_BYTES_PER_CHECK = 12_500;

  final LogAppender appender;

  private final PeerId peer;
  private final RaftTransport transport;
  private final AppendStagger stagger;
  private final ServerFate fate;
  private final AtomicLong sentCommit = new AtomicLong(-1);
  private final Semaphore notices = new Semaphore(MAX_NOTICES);

  /** A heartbeat that follows the last entry sent, or null if the follower is not responding. */
  private volatile @Nullable AppendEntriesRequestProto notice;

  // Only the appender's thread uses the following fields.
  private boolean needsProbe;
  private boolean hasWarned;
  private long pauseMs = PAUSE.minMs();
  private long roundTripMs;
  private long leastRoundTripMs = Long.MAX_VALUE;
  private long repliedMs;

  FollowerLink(
      LogAppender appender, RaftTransport transport, AppendStagger stagger, ServerFate fate) {
    this.appender = appender;
    this.peer = RaftIds.voterOf(appender.getFollowerId().toByteString()).peer();
    this.transport = transport;
    this.stagger = stagger;
    this.fate = fate;
  }

  long silenceMs() {
    return appender.getFollower().getLastRpcResponseTime().elapsedTimeMs();
  }

  long matchIndex() {
    return appender.getFollower().getMatchIndex();
  }

  AppendEntriesReplyProto append(AppendEntriesRequestProto request) throws InterruptedException {
    awaitOwnSync(request);
    while (true) {
      awaitReady(request.getServerRequest(), request.getLeaderTerm());
      awaitTurn(request);
      try {
        long sentMs = nowMs();
        CompletableFuture<Bytes> response = send(RaftFrames.encodeAppend(request));
        onSent(request);
        awaitTransfer(response, request.getSerializedSize());
        AppendEntriesReplyProto reply = appendReply(response);
        repliedMs = nowMs();
        roundTripMs = repliedMs - sentMs;
        leastRoundTripMs = Math.min(leastRoundTripMs, roundTripMs);
        return reply;
      } catch (IOException e) {
        onFailure(e);
      }
    }
  }

  /**
   * Holds back a change of the voters until this leader has synced it. A new leader completes a
   * change without a majority of the old voters, so an only voter that had forgotten it could lead
   * beside the two that it has added.
   */
  private void awaitOwnSync(AppendEntriesRequestProto request) throws InterruptedException {
    for (LogEntryProto entry : request.getEntriesList()) {
      while (entry.getConfigurationEntry().getOldPeersCount() == 1
          && appender.getRaftLog().getFlushIndex() < entry.getIndex()
          && appender.isRunning()
          && !fate.isStopped()) {
        fate.pause(1);
      }
    }
  }

  /**
   * Waits while a large request may still be on its way. The follower cannot reply meanwhile, so
   * anything else that it sends, such as its pulses, counts as a response.
   */
  private void awaitTransfer(CompletableFuture<Bytes> response, int bytes)
      throws InterruptedException {
    for (long checks = bytes / MIN_BYTES_PER_CHECK; checks > 0; checks--) {
      long before = transport.receivedBytes(peer);
      try {
        response.get(TRANSFER_CHECK_MS, TimeUnit.MILLISECONDS);
        return;
      } catch (ExecutionException e) {
        return; // The caller reads the failure.
      } catch (TimeoutException e) {
        if (transport.receivedBytes(peer) != before) {
          appender.getFollower().updateLastRpcResponseTime();
        }
      }
    }
  }

  private void awaitTurn(AppendEntriesRequestProto request) throws InterruptedException {
    long nowMs = nowMs();
    // A near follower that is slow because it is busy would only fall further behind.
    if (leastRoundTripMs >= AppendStagger.MIN_ROUND_TRIP_MS
        && request.getEntriesCount() > 0
        && request.getSerializedSize() <= MAX_STAGGERED_BYTES
        && nowMs - repliedMs < roundTripMs / 4
        && appender.getServer().getRaftConf().getAllPeers().size() == AppendStagger.VOTERS) {
      long delayMs = stagger.delayMs(appender.getFollowerId(), roundTripMs, nowMs);
      if (delayMs > 0) {
        fate.pause(delayMs);
      }
    }
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  InstallSnapshotReplyProto install(InstallSnapshotRequestProto request)
      throws InterruptedException {
    try {
      var response = send(List.of(RaftFrames.encode(RaftFrames.SNAPSHOT, request)));
      awaitTransfer(response, request.getSerializedSize());
      var reply = OutboundRpc.replyOf(InstallSnapshotReplyProto.parser(), response);
      if (reply.getResult() == InstallSnapshotResult.NOT_LEADER) {
        throw deposed(reply.getTerm());
      }
      return reply;
    } catch (IOException e) {
      onFailure(e);
      awaitReady(request.getServerRequest(), request.getLeaderTerm());
      // This reply makes the appender begin the transfer again.
      return InstallSnapshotReplyProto.newBuilder()
          .setResult(InstallSnapshotResult.IN_PROGRESS)
          .build();
    }
  }

  /**
   * Sends a commit index in a heartbeat whose reply is ignored. A heartbeat of the appender would
   * delay the next entries by a round trip. Thread-safe.
   */
  void announceCommit(long commitIndex) {
    AppendEntriesRequestProto heartbeat = notice;
    if (heartbeat == null) {
      return;
    }
    long index = Math.min(commitIndex, heartbeat.getPreviousLog().getIndex());
    if (index > sentCommit.get() && notices.tryAcquire()) {
      sentCommit.set(index);
      var unused =
          transport
              .call(
                  peer,
                  RaftFrames.encodeAppend(heartbeat.toBuilder().setLeaderCommit(index).build()))
              .whenComplete((response, failure) -> notices.release());
    }
  }

  private void onSent(AppendEntriesRequestProto request) {
    sentCommit.set(request.getLeaderCommit());
    if (request.getEntriesCount() > 0) {
      notice =
          request.toBuilder()
              .clearEntries()
              .setPreviousLog(TermIndex.valueOf(request.getEntriesList().getLast()).toProto())
              .build();
    }
  }

  private void awaitReady(RaftRpcRequestProto header, long term) throws InterruptedException {
    while (needsProbe) {
      try {
        appendReply(send(RaftFrames.encodeAppend(RaftFrames.probe(header, term))));
        appender.getFollower().updateLastRpcResponseTime();
      } catch (IOException e) {
        onFailure(e);
      }
    }
  }

  private CompletableFuture<Bytes> send(List<Bytes> request) throws InterruptedException {
    if (fate.isStopped() || !appender.isRunning()) {
      // Ratis logs an error if an appender ends without having been stopped.
      var unused = appender.stopAsync();
      throw new InterruptedException();
    }
    return transport.call(peer, request);
  }

  private AppendEntriesReplyProto appendReply(CompletableFuture<Bytes> response)
      throws IOException, InterruptedException {
    var reply = OutboundRpc.replyOf(AppendEntriesReplyProto.parser(), response);
    if (reply.getResult() == AppendResult.NOT_LEADER) {
      throw deposed(reply.getTerm());
    }
    needsProbe = response.join().at(0) == RaftFrames.BACKLOGGED;
    pauseMs = PAUSE.minMs();
    if (hasWarned) {
      hasWarned = false;
      LOG.info("the keeper {} receives the group's log again", peer);
    }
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

  private void onFailure(IOException failure) throws InterruptedException {
    needsProbe = true;
    notice = null;
    if (!hasWarned && silenceMs() > WARN_AFTER_MS && pauseMs > PAUSE.minMs()) {
      hasWarned = true;
      LOG.warn(
          "the keeper {} does not receive the group's log: {}; check that it runs and can be"
              + " reached, or replace it",
          peer,
          Causes.describe(failure));
    }
    fate.pause(pauseMs);
    pauseMs = PAUSE.nextMs(pauseMs);
  }
}
