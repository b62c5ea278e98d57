package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Committed;
import io.kaiku.durable.core.group.GroupLog.Event;
import io.kaiku.durable.core.group.GroupLog.Snapshot;
import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.durable.core.group.GroupLog.Voters;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;

/** Turns Ratis's callbacks into the keeper's events and into syncs of the storage. */
final class LogStateMachine extends BaseStateMachine {
  /** Receives calls that may hold Ratis's locks, so it must not block. */
  interface Observer {
    void onRoleChanged();

    void onApplied();

    /** Reports an entry with data, before {@link #onApplied}. */
    void onDelivered(int bytes);

    /** Runs on the thread that writes the log, before the first sync of a segment. */
    void onNewSegment() throws IOException;
  }

  final ApplyBacklog backlog = new ApplyBacklog();

  private final LogStorage storage;
  private final LogEvents events;
  private final ServerFate fate;
  private final Observer observer;

  /** The applied configuration entries that a later snapshot may need. */
  private final NavigableMap<Long, LogEntryProto> configurations = new ConcurrentSkipListMap<>();

  private volatile LifeCycle.State state = LifeCycle.State.RUNNING;

  LogStateMachine(LogStorage storage, LogEvents events, ServerFate fate, Observer observer) {
    this.storage = storage;
    this.events = events;
    this.fate = fate;
    this.observer = observer;
  }

  static Committed committed(LogEntryProto entry) {
    return new Committed(
        entry.getIndex(), RaftFrames.bytesOf(entry.getStateMachineLogEntry().getLogData()));
  }

  /** Begins with a snapshot. It must precede the start of the server. */
  void restore(SnapshotFile snapshot) throws IOException {
    setLastAppliedTermIndex(snapshot.termIndex());
    events.add(snapshot.load());
    remember(snapshot.configuration()).ifPresent(events::add);
  }

  /** Saves a snapshot, or returns false if this server has not yet applied its index. */
  boolean save(Snapshot snapshot) throws IOException {
    if (snapshot.index() > getLastAppliedTermIndex().getIndex()) {
      return false;
    }
    if (snapshot.index() > storage.snapshots.index()) {
      var configuration = Objects.requireNonNull(configurations.floorEntry(snapshot.index()));
      storage.snapshots.save(snapshot, configuration.getValue());
      configurations.headMap(configuration.getKey()).clear();
    }
    return true;
  }

  /** Returns whether the last applied configuration is not the joint one of a change. */
  boolean hasSettledVoters() {
    Map.Entry<Long, LogEntryProto> last = configurations.lastEntry();
    return last != null && last.getValue().getConfigurationEntry().getOldPeersCount() == 0;
  }

  private Optional<Voters> remember(LogEntryProto entry) {
    configurations.put(entry.getIndex(), entry);
    RaftConfigurationProto configuration = entry.getConfigurationEntry();
    return configuration.getOldPeersCount() > 0
        ? Optional.empty()
        : Optional.of(
            new Voters(
                votersOf(configuration.getPeersList()),
                votersOf(configuration.getListenersList())));
  }

  private static List<Voter> votersOf(List<RaftPeerProto> peers) {
    return peers.stream()
        .map(peer -> RaftIds.voterOf(peer.getId()))
        .sorted(Comparator.comparing(Voter::peer))
        .toList();
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage files)
      throws IOException {
    super.initialize(server, group, files);
    storage.syncDirectories();
  }

  /** Waits for the keeper. The future never fails, because Ratis would then skip the entry. */
  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    LogEntryProto entry = transaction.getLogEntry();
    deliver(entry.getIndex(), committed(entry));
    observer.onDelivered(entry.getStateMachineLogEntry().getLogData().size());
    notifyTermIndexUpdated(entry.getTerm(), entry.getIndex());
    return CompletableFuture.completedFuture(Message.EMPTY);
  }

  @Override
  public void notifyConfigurationChanged(long term, long index, RaftConfigurationProto changed) {
    remember(
            LogEntryProto.newBuilder()
                .setTerm(term)
                .setIndex(index)
                .setConfigurationEntry(changed)
                .build())
        .ifPresent(voters -> deliver(index, voters));
  }

  private void deliver(long index, Event event) {
    try {
      storage.watermark.onCommitted(index);
      events.put(event, fate::isStopped);
    } catch (IOException | InterruptedException | RuntimeException e) {
      fate.fail(e);
    }
  }

  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    super.notifyTermIndexUpdated(term, index);
    backlog.onApplied(index);
    observer.onApplied();
  }

  @Override
  public CompletableFuture<Void> flush(long index) {
    try {
      if (storage.beforeFlush()) {
        observer.onNewSegment();
      }
      return CompletableFuture.completedFuture(null);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Throws on failure, because Ratis looks at the future only after it has truncated the log. */
  @Override
  public CompletableFuture<Void> truncate(long index) {
    try {
      storage.beforeTruncation(index);
      return CompletableFuture.completedFuture(null);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Takes over a received snapshot, before Ratis deletes the entries that it replaces. A new server
   * then starts from it, because the running server would keep entries that contradict the
   * snapshot, and lose track of those that follow it.
   */
  @Override
  public void pause() {
    try {
      storage.adoptIncoming();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    state = LifeCycle.State.PAUSED;
    fate.stop(new ServerFate.Reload());
  }

  @Override
  public LifeCycle.State getLifeCycleState() {
    return state;
  }

  @Override
  public @Nullable SnapshotInfo getLatestSnapshot() {
    return storage.snapshots.latest();
  }

  /** Stops the server. Ratis would otherwise still report that it runs, but never write again. */
  @Override
  public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto entry) {
    fate.fail(cause);
  }

  @Override
  public void notifyLeaderChanged(RaftGroupMemberId member, RaftPeerId leader) {
    observer.onRoleChanged();
  }

  @Override
  public void notifyLeaderReady() {
    observer.onRoleChanged();
  }

  @Override
  public void notifyNotLeader(Collection<TransactionContext> pending) {
    observer.onRoleChanged();
  }
}
