package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.apache.ratis.util.function.CheckedRunnable;
import org.jspecify.annotations.Nullable;

/**
 * The transport as Ratis sees it. It offers no {@code readIndex}, because Ratis's reads can be
 * stale. Thread-safe.
 */
final class OutboundRpc implements RaftServerRpc, ServerFactory {
  private static final String PARAMETER = "kaiku.rpc";
  private static final long ROLE_CHECK_MS = 25;

  private final RaftTransport transport;
  private final LogStorage storage;
  private final ServerFate fate;
  private final Map<RaftPeerId, FollowerLink> followers = new ConcurrentHashMap<>();
  private final AtomicLong voteRequests = new AtomicLong();
  private volatile @Nullable RaftServer server;

  /** Ratis creates this class by its name. */
  static final class Type implements RpcType {
    @Override
    public String name() {
      return Type.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
      return parameters.getNonNull(PARAMETER, OutboundRpc.class);
    }
  }

  OutboundRpc(RaftTransport transport, LogStorage storage, ServerFate fate) {
    this.transport = transport;
    this.storage = storage;
    this.fate = fate;
  }

  Parameters asParameters() {
    var parameters = new Parameters();
    parameters.put(PARAMETER, this, OutboundRpc.class);
    return parameters;
  }

  /** Returns the links to the followers, or none if this member does not lead. */
  Stream<FollowerLink> followers() {
    return followers.values().stream().filter(link -> link.appender.isRunning());
  }

  long voteRequests() {
    return voteRequests.get();
  }

  /** Returns the reply in a response that is complete. */
  static <R> R replyOf(Parser<R> parser, CompletableFuture<Bytes> response) throws IOException {
    Bytes frame;
    try {
      frame = response.join();
    } catch (CompletionException e) {
      throw new IOException(Causes.describe(e), e);
    }
    return switch (frame.isEmpty() ? -1 : frame.at(0)) {
      case RaftFrames.REPLY, RaftFrames.BACKLOGGED -> RaftFrames.parse(parser, frame.slice(1));
      case RaftFrames.REFUSED ->
          throw new IOException(frame.slice(1).utf8().replaceAll("\\p{Cntrl}", " "));
      default -> throw new IOException("its response is malformed");
    };
  }

  @Override
  public RaftServerRpc newRaftServerRpc(RaftServer owner) {
    server = owner;
    return this;
  }

  @Override
  public LogAppender newLogAppender(
      RaftServer.Division division, LeaderState leader, FollowerInfo follower) {
    // Ratis replaces a member's appender when the appender cannot read the log, and would do so
    // endlessly.
    if (leader.isFollowerBootstrapping(follower)
        && division
                .getRaftConf()
                .getPeer(follower.getId(), RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER)
            != null) {
      fate.fail(new IOException("the entries for another keeper cannot be read"));
    }
    var appender = new PipelinedAppender(division, leader, follower, transport, fate);
    followers.values().removeIf(link -> !link.appender.isRunning());
    followers.put(follower.getId(), appender.link);
    return appender;
  }

  private FollowerLink linkTo(RaftRpcRequestProto header) throws InterruptedException {
    FollowerLink link = followers.get(RaftPeerId.valueOf(header.getReplyId()));
    if (link == null || Thread.interrupted()) {
      throw new InterruptedException();
    }
    return link;
  }

  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request) {
    throw new UnsupportedOperationException("a PipelinedAppender sends its own requests");
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    try {
      if (request.getSnapshotChunk().getDone()) {
        useStorage(storage.snapshots::verify);
      }
      return linkTo(request.getServerRequest()).install(request);
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    voteRequests.incrementAndGet();
    RaftServer.Division division = division();
    useStorage(() -> storage.syncVote(division.getRaftLog()));
    RaftRpcRequestProto header = request.getServerRequest();
    var reply =
        call(
            header,
            RaftFrames.encode(RaftFrames.VOTE, request),
            RequestVoteReplyProto.parser(),
            division.getInfo()::isCandidate);
    if (!reply.getServerReply().getReplyId().equals(header.getReplyId())) {
      throw new IOException("the vote names another voter");
    }
    if (reply.getShouldShutdown()) {
      fate.stop(new ServerFate.Removed());
    }
    return reply;
  }

  @Override
  public StartLeaderElectionReplyProto startLeaderElection(
      StartLeaderElectionRequestProto request) {
    try {
      return call(
          request.getServerRequest(),
          RaftFrames.encode(RaftFrames.START_ELECTION, request),
          StartLeaderElectionReplyProto.parser(),
          division().getInfo()::isLeader);
    } catch (IOException e) {
      // The hand-over has either succeeded or will time out.
      return StartLeaderElectionReplyProto.getDefaultInstance();
    }
  }

  /**
   * Sends a request, and waits for the reply only while {@code hasRole} is true. A former candidate
   * responds to no request until its own requests have ended, and one of them is usually for a
   * leader that has frozen.
   */
  private <R> R call(
      RaftRpcRequestProto header, Bytes request, Parser<R> parser, BooleanSupplier hasRole)
      throws IOException {
    if (fate.isStopped() || Thread.currentThread().isInterrupted()) {
      throw new InterruptedIOException();
    }
    var response = transport.call(RaftIds.voterOf(header.getReplyId()).peer(), List.of(request));
    var done = new CountDownLatch(1);
    var unused = response.whenComplete((frame, failure) -> done.countDown());
    try {
      while (!done.await(ROLE_CHECK_MS, TimeUnit.MILLISECONDS)) {
        if (fate.isStopped() || !hasRole.getAsBoolean()) {
          throw new InterruptedIOException();
        }
      }
      return replyOf(parser, response);
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  /**
   * Runs a storage operation. If it fails, the server is stopped or the thread is already
   * interrupted, so the caller's request is not sent.
   */
  private void useStorage(CheckedRunnable<IOException> action) {
    try {
      action.run();
    } catch (IOException e) {
      if (!Thread.currentThread().isInterrupted()) {
        fate.fail(e);
      }
    }
  }

  /** Returns the exception that ends a thread of Ratis without a warning. */
  private static InterruptedIOException interrupted() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException();
  }

  private RaftServer.Division division() throws IOException {
    return Objects.requireNonNull(server).getDivision(storage.identity.groupId());
  }

  @Override
  public RpcType getRpcType() {
    return new Type();
  }

  /** Members have no socket addresses, and the transport outlives this server. */
  @Override
  public @Nullable InetSocketAddress getInetSocketAddress() {
    return null;
  }

  @Override
  public void start() {}

  @Override
  public void addRaftPeers(Collection<RaftPeer> peers) {}

  @Override
  public void handleException(RaftPeerId peer, Exception cause, boolean reconnect) {}

  @Override
  public void close() {}
}
