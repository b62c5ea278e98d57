package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;

/**
 * Checks the requests of other members, passes them to Ratis, and makes its replies durable.
 * Thread-safe.
 */
final class InboundRpc {
  private static final long WAIT_MS = 200;
  private static final long HEARTBEAT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final RaftServer.Division division;
  private final RaftServer server;
  private final LogStorage storage;
  private final ApplyBacklog backlog;
  private final ServerFate fate;

  /**
   * Admits one request at a time, until its entries are synced. With overlapping requests, Ratis
   * confirms entries that it has not written.
   */
  private final Semaphore turn = new Semaphore(1, true);

  private volatile boolean isOpen;

  /**
   * A probe from the last leader whose request has succeeded, or null. Raft tolerates any repeated
   * message.
   */
  private volatile @Nullable AppendEntriesRequestProto heartbeat;

  private volatile long heartbeatNanos;

  /** Rejects a request that has not harmed the server. */
  private static final class Rejection extends Exception {
    Rejection(String reason) {
      super(reason, null, false, false);
    }
  }

  InboundRpc(
      RaftServer.Division division, LogStorage storage, ApplyBacklog backlog, ServerFate fate) {
    this.division = division;
    this.server = division.getRaftServer();
    this.storage = storage;
    this.backlog = backlog;
    this.fate = fate;
  }

  /** Begins to accept requests, once Ratis has loaded its log. */
  void open() {
    isOpen = true;
  }

  List<Bytes> respond(PeerId from, List<Bytes> requests, BooleanSupplier isCurrent) {
    List<Bytes> responses = new ArrayList<>();
    while (responses.size() < requests.size()) {
      responses.addAll(
          respondToFirst(from, requests.subList(responses.size(), requests.size()), isCurrent));
    }
    return responses;
  }

  /** Responds to the first request, and to those that form an {@link AppendRun} with it. */
  private List<Bytes> respondToFirst(PeerId from, List<Bytes> requests, BooleanSupplier isCurrent) {
    try {
      while (!turn.tryAcquire(WAIT_MS, TimeUnit.MILLISECONDS)) {
        requireRunning();
      }
      try {
        requireRunning();
        // Entries that arrive late would make Ratis forget a later change of the voters.
        if (!isCurrent.getAsBoolean()) {
          throw new Rejection("the request has been overtaken");
        }
        Bytes first = requests.getFirst();
        List<Bytes> responses =
            !first.isEmpty() && first.at(0) == RaftFrames.APPEND
                ? append(from, AppendRun.startOf(requests))
                : List.of(dispatch(from, first));
        storage.syncVote(division.getRaftLog());
        return responses;
      } finally {
        turn.release();
      }
    } catch (Rejection e) {
      return List.of(RaftFrames.refusal(String.valueOf(e.getMessage())));
    } catch (InvalidProtocolBufferException e) {
      return List.of(RaftFrames.refusal("the request is malformed"));
    } catch (IOException
        | ExecutionException
        | InterruptedException
        | RuntimeException
        | OutOfMemoryError e) {
      // Ratis may now hold a term or entries in memory that are not on disk.
      if (division.getInfo().isAlive()) {
        fate.fail(e);
      }
      return List.of(RaftFrames.refusal("its log has failed"));
    }
  }

  /**
   * Returns whether a peer is the leader and its last heartbeat is old. If so, {@link
   * #repeatHeartbeat} must follow.
   */
  boolean needsHeartbeat(PeerId from) {
    AppendEntriesRequestProto last = heartbeat;
    if (last == null
        || System.nanoTime() - heartbeatNanos < HEARTBEAT_NANOS
        || !RaftIds.belongsTo(last.getServerRequest().getRequestorId(), from)) {
      return false;
    }
    heartbeatNanos = System.nanoTime();
    return true;
  }

  /** Restarts the election timeout, unless a request in progress does that. */
  void repeatHeartbeat() {
    if (turn.tryAcquire()) {
      try {
        requireRunning();
        var unused = await(server.appendEntriesAsync(Objects.requireNonNull(heartbeat)));
      } catch (Rejection | IOException | ExecutionException | InterruptedException e) {
        // The server is stopping, or the leader's own request meets the same failure.
      } finally {
        turn.release();
      }
    }
  }

  /** Waits for the request in progress. The server must have been told to stop. */
  void drain() {
    turn.acquireUninterruptibly();
  }

  private void requireRunning() throws Rejection {
    if (!isOpen || fate.isStopped() || !division.getInfo().isAlive()) {
      throw new Rejection("its log is not open");
    }
  }

  private Bytes dispatch(PeerId from, Bytes frame) throws Rejection, IOException {
    return switch (frame.isEmpty() ? 0 : frame.at(0)) {
      case RaftFrames.VOTE -> {
        var request = RaftFrames.parse(RequestVoteRequestProto.parser(), frame.slice(1));
        accept(from, request.getServerRequest());
        becomeVoter(request.getServerRequest());
        yield RaftFrames.encode(RaftFrames.REPLY, server.requestVote(request));
      }
      case RaftFrames.SNAPSHOT -> {
        var request = RaftFrames.parse(InstallSnapshotRequestProto.parser(), frame.slice(1));
        accept(from, request.getServerRequest());
        yield RaftFrames.encode(RaftFrames.REPLY, install(request));
      }
      case RaftFrames.START_ELECTION -> {
        var request = RaftFrames.parse(StartLeaderElectionRequestProto.parser(), frame.slice(1));
        accept(from, request.getServerRequest());
        becomeVoter(request.getServerRequest());
        yield RaftFrames.encode(RaftFrames.REPLY, server.startLeaderElection(request));
      }
      default -> throw new Rejection("the kind of the request is unknown");
    };
  }

  private void accept(PeerId from, RaftRpcRequestProto header) throws Rejection, IOException {
    if (!RaftIds.belongsTo(header.getRequestorId(), from)) {
      throw new Rejection("the request names another sender");
    }
    if (!header
        .getRaftGroupId()
        .getId()
        .equals(division.getMemberId().getGroupId().toByteString())) {
      throw new Rejection("it belongs to another group");
    }
    if (!header.getReplyId().equals(division.getId().toByteString())) {
      throw new Rejection("it has another copy of the log");
    }
    if (division.getInfo().isListener()) {
      RatisInternals.actAsFollower(division);
    }
  }

  private List<Bytes> append(PeerId from, AppendRun run)
      throws Rejection, IOException, ExecutionException, InterruptedException {
    AppendEntriesRequestProto request = run.merged();
    accept(from, request.getServerRequest());
    RaftLog log = division.getRaftLog();
    AppendEntriesReplyProto reply = await(server.appendEntriesAsync(request));
    if (reply.getResult() == AppendResult.SUCCESS) {
      heartbeatNanos = System.nanoTime();
      heartbeat = RaftFrames.probe(request.getServerRequest(), request.getLeaderTerm());
    }
    boolean hasEntries = request.getEntriesCount() > 0;
    if (hasEntries && reply.getResult() == AppendResult.SUCCESS) {
      // Ratis does not wait for entries that it already has, such as its own from an earlier term.
      if (log.getFlushIndex() < reply.getMatchIndex()) {
        throw new Rejection("it is still syncing its log");
      }
      storage.beforeConfirming(reply.getMatchIndex());
      backlog.onReceived(
          reply.getMatchIndex(),
          request.getSerializedSize() + request.getEntriesCount() * LogEvents.ENTRY_OVERHEAD);
    }
    boolean isProbe = !hasEntries && !request.hasPreviousLog();
    boolean hasRoom = backlog.awaitRoom(log.getLastCommittedIndex(), isProbe ? WAIT_MS : 0);
    byte kind = hasRoom ? RaftFrames.REPLY : RaftFrames.BACKLOGGED;
    return run.replies(reply).stream().map(each -> RaftFrames.encode(kind, each)).toList();
  }

  /**
   * Waits for a reply while the server runs. Ratis never completes the futures of its pending
   * writes once it closes.
   */
  private <R> R await(CompletableFuture<R> reply)
      throws Rejection, ExecutionException, InterruptedException {
    while (true) {
      try {
        return reply.get(WAIT_MS, TimeUnit.MILLISECONDS);
      } catch (TimeoutException e) {
        requireRunning();
      }
    }
  }

  /**
   * Lets a new member take part in elections. Ratis waits for a leader's heartbeat first, but there
   * may be no leader without this member's vote. This method passes Ratis a synthetic heartbeat,
   * which changes neither the term nor the log.
   */
  private void becomeVoter(RaftRpcRequestProto header) throws IOException {
    DivisionInfo info = division.getInfo();
    if (info.getLifeCycleState() == LifeCycle.State.STARTING) {
      RaftPeerId leader = Objects.requireNonNullElse(info.getLeaderId(), division.getId());
      server.appendEntries(
          AppendEntriesRequestProto.newBuilder()
              .setServerRequest(header.toBuilder().setRequestorId(leader.toByteString()))
              .setLeaderTerm(info.getCurrentTerm())
              .setLeaderCommit(-1)
              .build());
    }
  }

  /**
   * Passes a snapshot chunk to Ratis under a constant request ID and file name, so that abandoned
   * transfers do not pile up. It also removes the leader's current configuration, which Ratis would
   * report as committed even if it is not.
   */
  private InstallSnapshotReplyProto install(InstallSnapshotRequestProto request)
      throws Rejection, IOException {
    if (request.getSnapshotChunk().getFileChunksCount() != 1) {
      throw new Rejection("the request is malformed");
    }
    var local = request.toBuilder().clearLastRaftConfigurationLogEntryProto();
    local
        .getSnapshotChunkBuilder()
        .setRequestId(LogStorage.INCOMING_REQUEST)
        .getFileChunksBuilder(0)
        .setFilename(RaftStorageDirectory.STATE_MACHINE_DIR_NAME + "/" + LogStorage.INCOMING_FILE);
    return server.installSnapshot(local.build());
  }
}
