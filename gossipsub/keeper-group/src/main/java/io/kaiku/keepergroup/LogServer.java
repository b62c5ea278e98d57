package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Leader;
import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.JavaUtils;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.function.CheckedSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One run of a Ratis server, from a recovered directory to its first failure. Ratis's methods wait
 * for its lock, so the keeper's commands pass through a thread of their own.
 */
final class LogServer implements LogStateMachine.Observer {
  private static final Logger LOG = LoggerFactory.getLogger(LogServer.class);

  /** A last resort: the keeper's own limit on uncommitted bytes is lower. */
  static final int MAX_PROPOSED_BYTES = 48 << 20;

  /**
   * The least time between two heartbeats that announce a commit. Under load, the next entries
   * carry the commit index sooner, and a heartbeat for each commit would double the requests.
   */
  private static final long COMMIT_NOTICE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /**
   * Entries are retained for a follower that has responded this recently, so that it needs no
   * snapshot.
   */
  private static final long RETAIN_FOR_MS = 10_000;

  private static final int EVICTION_BYTES = 1 << 20;

  final ServerFate fate;
  final InboundRpc inbound;
  final LogStateMachine machine;

  private final LogStorage storage;
  private final LogEvents events;
  private final OutboundRpc rpc;
  private final RaftServer server;
  private final RaftServer.Division division;
  private final RaftGroupId group;
  private final ServerWatchdog watchdog;
  private final ScheduledThreadPoolExecutor commands =
      new ScheduledThreadPoolExecutor(
          1,
          Thread.ofPlatform().daemon().name("kaiku-raft-commands").factory(),
          new ThreadPoolExecutor.DiscardPolicy());
  private final ClientId client = ClientId.randomId();
  private final AtomicLong calls = new AtomicLong();
  private final Semaphore proposedBytes = new Semaphore(MAX_PROPOSED_BYTES);
  private final AtomicBoolean changesVoters = new AtomicBoolean();
  private final AtomicBoolean changesLeader = new AtomicBoolean();
  private final AtomicBoolean noticeDue = new AtomicBoolean();
  private final AtomicBoolean roleCheckDue = new AtomicBoolean();
  private volatile long nextNoticeNanos = System.nanoTime();
  private volatile boolean hasStarted;
  private long purgedIndex = -1;
  private Runnable stopEvictor = () -> {};
  private volatile Runnable signalEvictor = () -> {};

  /** Only the thread that applies the entries uses it. */
  private int bytesSinceEviction;

  LogServer(
      LogStorage storage,
      RaftProperties properties,
      RaftTransport transport,
      LogEvents events,
      ServerFate fate)
      throws IOException {
    ReplicaIdentity identity = storage.identity;
    this.storage = storage;
    this.events = events;
    this.fate = fate;
    this.group = identity.groupId();
    this.machine = new LogStateMachine(storage, events, fate, this);
    this.rpc = new OutboundRpc(transport, storage, fate);
    this.server =
        RaftServer.newBuilder()
            .setServerId(identity.raftId())
            .setGroup(
                RaftGroup.valueOf(
                    group,
                    identity.isFounder()
                        ? List.of(RaftIds.peerOf(identity.voter()))
                        : List.<RaftPeer>of()))
            .setOption(RaftStorage.StartupOption.RECOVER)
            .setStateMachine(machine)
            .setProperties(properties)
            .setParameters(rpc.asParameters())
            .setThreadGroup(
                new ThreadGroup("kaiku-raft") {
                  @Override
                  public void uncaughtException(Thread thread, Throwable error) {
                    fate.fail(error);
                  }
                })
            .build();
    this.division = server.getDivision(group);
    this.inbound = new InboundRpc(division, storage, machine.backlog, fate);
    this.watchdog = new ServerWatchdog(division, rpc, events, fate);
  }

  /** Starts the server, and applies what is known to be committed without waiting for a leader. */
  void start(@Nullable SnapshotFile snapshot) throws IOException {
    if (snapshot != null) {
      machine.restore(snapshot);
    }
    long closedIndex = storage.lastClosedIndex();
    server.start();
    stopEvictor = RatisInternals.adoptEvictor(division.getRaftLog());
    signalEvictor = RatisInternals.evictorSignal(division.getRaftLog());
    RatisInternals.allowEviction(division.getRaftLog(), closedIndex);
    division.getRaftLog().updateCommitIndex(storage.watermark.bound().committed(), 0, false);
    inbound.open();
    hasStarted = true;
  }

  long replica() {
    return storage.identity.voter().replica();
  }

  /** Only a running server knows the term, because its successor may already have voted. */
  boolean isWithin(long term) {
    return hasStarted && division.getInfo().getCurrentTerm() <= term && !fate.isStopped();
  }

  /**
   * Returns whether it leads in a term, and all committed entries and voters have become events.
   */
  boolean hasDeliveredAll(long term) {
    long committed = division.getRaftLog().getLastCommittedIndex();
    return isWithin(term)
        && division.getInfo().isLeader()
        && machine.hasSettledVoters()
        && machine.getLastAppliedTermIndex().getIndex() >= committed;
  }

  /** Ratis knows the voters of its files only after its start. */
  boolean isBlank() {
    return hasStarted && division.getRaftConf().getAllPeers().isEmpty();
  }

  boolean hasVoter(PeerId peer) {
    return division.getRaftConf().getAllPeers().stream()
        .anyMatch(voter -> RaftIds.belongsTo(voter.getId().toByteString(), peer));
  }

  /** Lets the parts of a long request stand in for the heartbeats that wait behind it. */
  void onReceiving(PeerId from) {
    if (inbound.needsHeartbeat(from)) {
      commands.execute(inbound::repeatHeartbeat);
    }
  }

  void propose(long term, Bytes entry) {
    int weight = entry.size() + LogEvents.ENTRY_OVERHEAD;
    if (fate.isStopped() || !proposedBytes.tryAcquire(weight)) {
      events.onDropped();
      return;
    }
    var unused =
        submit(() -> append(term, entry))
            .thenAccept(
                succeeded -> {
                  proposedBytes.release(weight);
                  if (!succeeded) {
                    events.onDropped();
                  }
                });
  }

  private CompletableFuture<RaftClientReply> append(long term, Bytes entry) throws IOException {
    var request =
        RaftClientRequest.newBuilder()
            .setClientId(client)
            .setServerId(server.getId())
            .setGroupId(group)
            .setCallId(calls.incrementAndGet())
            .setMessage(Message.valueOf(RaftFrames.wrap(entry)))
            .setType(RaftClientRequest.writeRequestType())
            .build();
    // A leader changes its term only under this lock.
    synchronized (division) {
      if (division.getInfo().getCurrentTerm() != term) {
        throw new IOException("the term has changed");
      }
      // The server's own method would pass the request to another thread, and wait for that.
      return ((RaftClientAsynchronousProtocol) division).submitClientRequestAsync(request);
    }
  }

  /**
   * Removes the listeners that are to vote, and then adds them like any new voter. No leader can
   * start while a member is a listener in the old configuration and a voter in the new one.
   */
  void setVoters(Voters from, Voters to) {
    var between =
        new Voters(
            from.voters(),
            from.listeners().stream().filter(listener -> !to.voters().contains(listener)).toList());
    submitOnce(
        changesVoters,
        () ->
            configure(from, between)
                .thenComposeAsync(reply -> run(() -> configure(between, to)), commands));
  }

  private CompletableFuture<RaftClientReply> configure(Voters from, Voters to) throws IOException {
    for (FollowerLink link : rpc.followers().toList()) {
      if (division.getRaftConf().getPeer(link.appender.getFollowerId(), RaftPeerRole.LISTENER)
          != null) {
        RatisInternals.markCaughtUp(link.appender.getFollower());
      }
    }
    var change =
        SetConfigurationRequest.Arguments.newBuilder()
            .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
            .setServersInCurrentConf(RaftIds.peersOf(from.voters()))
            .setListenersInCurrentConf(RaftIds.peersOf(from.listeners()))
            .setServersInNewConf(RaftIds.peersOf(to.voters()))
            .setListenersInNewConf(RaftIds.peersOf(to.listeners()))
            .build();
    return server.setConfigurationAsync(
        new SetConfigurationRequest(
            client, server.getId(), group, calls.incrementAndGet(), change));
  }

  void handOver(RaftPeerId successor) {
    // Ratis rejects proposals until a hand-over has timed out.
    if (!changesVoters.get()
        && watchdog
            .responsiveVoters()
            .anyMatch(link -> link.appender.getFollowerId().equals(successor))) {
      submitOnce(changesLeader, () -> transferTo(successor));
    }
  }

  /** Hands over to the most advanced follower, if this member leads, and waits for the result. */
  void resign() {
    watchdog
        .responsiveVoters()
        .max(Comparator.comparingLong(FollowerLink::matchIndex))
        .ifPresent(
            link ->
                submit(() -> transferTo(link.appender.getFollowerId()))
                    .completeOnTimeout(
                        false, division.properties().maxRpcTimeoutMs(), TimeUnit.MILLISECONDS)
                    .join());
  }

  /** Without a successor, the leader only steps down. */
  private CompletableFuture<RaftClientReply> transferTo(@Nullable RaftPeerId successor)
      throws IOException {
    return server.transferLeadershipAsync(
        new TransferLeadershipRequest(
            client,
            server.getId(),
            group,
            calls.incrementAndGet(),
            successor,
            division.properties().maxRpcTimeoutMs()));
  }

  private void submitOnce(
      AtomicBoolean isUnderWay,
      CheckedSupplier<CompletableFuture<RaftClientReply>, IOException> command) {
    if (division.getInfo().isLeader() && isUnderWay.compareAndSet(false, true)) {
      var unused = submit(command).thenRun(() -> isUnderWay.set(false));
    }
  }

  /** Runs a command on the command thread. The result is whether the command has succeeded. */
  private CompletableFuture<Boolean> submit(
      CheckedSupplier<CompletableFuture<RaftClientReply>, IOException> command) {
    return CompletableFuture.completedFuture(command)
        .thenComposeAsync(this::run, commands)
        .handle(
            (reply, failure) -> {
              if (failure == null && reply.isSuccess()) {
                return true;
              }
              LOG.debug(
                  "Ratis has rejected a command", failure == null ? reply.getException() : failure);
              return false;
            });
  }

  private <R> R run(CheckedSupplier<R, IOException> command) {
    // A leader that has removed itself closes while it holds its lock, and waits for all commands.
    if (!watchdog.isVoter(server.getId())) {
      throw new IllegalStateException("this member is not a voter");
    }
    return JavaUtils.callAsUnchecked(command, CompletionException::new);
  }

  @Override
  public void onRoleChanged() {
    if (roleCheckDue.compareAndSet(false, true)) {
      commands.execute(this::announceLeader);
    }
  }

  private void announceLeader() {
    roleCheckDue.set(false);
    DivisionInfo info = division.getInfo();
    Leader leader;
    synchronized (division) {
      RaftPeerId id = info.getLeaderId();
      boolean isKnown = id != null && (!id.equals(server.getId()) || info.isLeaderReady());
      leader =
          new Leader(
              isKnown ? RaftIds.voterOf(id.toByteString()).peer() : null, info.getCurrentTerm());
    }
    events.announce(leader, fate::isStopped);
  }

  @Override
  public void onDelivered(int bytes) {
    bytesSinceEviction += bytes;
    // With a backlog of a whole segment, Ratis would evict one that has yet to be applied.
    if (bytesSinceEviction >= EVICTION_BYTES
        && machine.backlog.bytes() < ApplyBacklog.MAX_BYTES / 2) {
      bytesSinceEviction = 0;
      signalEvictor.run();
    }
  }

  @Override
  public void onNewSegment() throws IOException {
    if (FastChecksum.IS_USABLE) {
      RatisInternals.useFastChecksum(division.getRaftLog());
    }
  }

  @Override
  public void onApplied() {
    if (division.getInfo().isLeader() && noticeDue.compareAndSet(false, true)) {
      long delayNanos = nextNoticeNanos - System.nanoTime();
      var unused = commands.schedule(this::announceCommit, delayNanos, TimeUnit.NANOSECONDS);
    }
  }

  private void announceCommit() {
    nextNoticeNanos = System.nanoTime() + COMMIT_NOTICE_NANOS;
    noticeDue.set(false);
    // The index is read first, so a link that still runs afterwards belongs to its term or a later
    // one.
    long commitIndex = division.getRaftLog().getLastCommittedIndex();
    for (FollowerLink link : rpc.followers().toList()) {
      if (!link.announceCommit(commitIndex)) {
        onApplied();
      }
    }
  }

  /** Runs every {@link ServerWatchdog#CHECK_MS}. */
  void check() {
    watchdog.checkAlive();
    if (fate.isStopped()) {
      return;
    }
    if (watchdog.shouldStepDown()) {
      submitOnce(changesLeader, () -> transferTo(null));
    }
    // Ratis has no callback for the loss of a leader.
    if (division.getInfo().getLeaderId() == null) {
      onRoleChanged();
    }
    purge();
  }

  /**
   * Returns false if a write was pending at the last two checks, and none has completed in between.
   */
  boolean isWriting() {
    return watchdog.isWriting();
  }

  /**
   * Deletes the segments that a snapshot replaces. Segments that a follower still needs are kept
   * until the next snapshot.
   */
  private void purge() {
    long needed =
        rpc.followers()
            .filter(link -> link.silenceMs() < RETAIN_FOR_MS)
            .mapToLong(FollowerLink::matchIndex)
            .min()
            .orElse(Long.MAX_VALUE);
    long index =
        Math.max(
            storage.snapshots.previousIndex(), Math.min(storage.snapshots.index(), needed - 1));
    if (index > purgedIndex && index <= machine.getLastAppliedTermIndex().getIndex()) {
      purgedIndex = index;
      var unused =
          storage
              .purge(division.getRaftLog(), index)
              .exceptionally(
                  failure -> {
                    fate.fail(failure);
                    return index;
                  });
    }
  }

  /** Returns when Ratis has released the files. The server must have been told to stop. */
  void close() throws IOException {
    stopEvictor.run();
    events.reset();
    commands.shutdown();
    inbound.drain();
    server.close();
    // server.close() returns at once if Ratis has begun to close itself.
    while (division.getInfo().getLifeCycleState() == LifeCycle.State.CLOSING) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(ServerWatchdog.CHECK_MS));
    }
  }
}
