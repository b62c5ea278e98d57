package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * Sends the log to one follower without waiting for each reply, as far as its {@link AppendWindow}
 * allows.
 *
 * <p>While the follower keeps up, the thread that appends an entry also sends it, and the
 * transport's thread handles the reply. The appender's own thread does all that can block: it reads
 * older entries, sends snapshots and heartbeats, and waits for a follower that has failed.
 */
final class PipelinedAppender extends LogAppenderBase {
  /**
   * The size of a request with several entries. G1 allocates larger arrays outside the young
   * generation of a small heap.
   */
  private static final int REQUEST_BYTES = 480 << 10;

  /** How often it looks at an entry that must not be sent yet. */
  private static final long HELD_BACK_MS = 5;

  final FollowerLink link;
  private final AppendWindow window;
  private final Semaphore signal = new Semaphore(0);

  /** Makes requests leave in the order in which they enter the window. */
  private final ReentrantLock sending = new ReentrantLock();

  /** The log's next index as last seen, so that a reply does not need the log's lock. */
  private final AtomicLong logEnd = new AtomicLong();

  PipelinedAppender(
      RaftServer.Division division,
      LeaderState leader,
      FollowerInfo follower,
      RaftTransport transport,
      ServerFate fate) {
    super(division, leader, follower);
    this.window = new AppendWindow(follower.getNextIndex());
    this.link = new FollowerLink(this, transport, fate);
  }

  @Override
  public void run() throws InterruptedException, IOException {
    while (isRunning()) {
      signal.drainPermits();
      sending.lockInterruptibly();
      try {
        if (sendNext()) {
          continue;
        }
      } catch (RuntimeException e) {
        // Ratis throws once the term has changed or the log is closed.
        link.requireRunning();
        throw e;
      } finally {
        sending.unlock();
      }
      AppendWindow.Request oldest = window.oldest();
      long waitMs = hasAppendEntries() ? HELD_BACK_MS : getHeartbeatWaitTimeMs();
      if (oldest != null) {
        link.watchTransfer(oldest.callId(), oldest.bytes());
        waitMs = FollowerLink.TRANSFER_CHECK_MS;
      }
      var unused = signal.tryAcquire(waitMs, TimeUnit.MILLISECONDS);
    }
  }

  /** Returns whether it has sent anything. */
  private boolean sendNext() throws InterruptedException, IOException {
    link.requireRunning();
    if (!window.isEmpty()) {
      return link.isReady() && !window.isFull() && sendEntries(window.nextIndex());
    }
    if (!link.isReady()) {
      link.awaitReady(requestOf(List.of(), null));
    }
    long next = window.nextIndex();
    if (getFollower().getNextIndex() != next) {
      getFollower().setNextIndex(next);
    }
    SnapshotInfo snapshot = shouldInstallSnapshot();
    if (snapshot != null) {
      install(snapshot);
      return true;
    }
    return sendEntries(next)
        || (getHeartbeatWaitTimeMs() <= 0 && send(next, List.of(), getPrevious(next), 0));
  }

  /** Ratis calls this after each new entry and each commit. */
  @Override
  public void notifyLogAppender() {
    if (!isRunning()) {
      return;
    }
    long next = window.nextIndex();
    long unsent = readLogEnd() - next;
    boolean isDone = unsent <= 0 ? getHeartbeatWaitTimeMs() > 0 : unsent == 1 && offerNewest(next);
    if (!isDone && !window.isFull()) {
      signal.release();
    }
  }

  /**
   * Sends the newest entry, which is always in memory, if the window has room. Returns false if the
   * appender's thread must do that.
   */
  private boolean offerNewest(long index) {
    if (window.matchIndex() < 0 || !link.isReady() || sending.isLocked() || !sending.tryLock()) {
      return false;
    }
    try {
      // The next reply wakes the appender's thread.
      return sendEntries(index) || !window.isEmpty();
    } catch (RaftLogIOException | RuntimeException e) {
      return false; // That thread meets the same failure.
    } finally {
      sending.unlock();
    }
  }

  @Override
  public boolean hasAppendEntries() {
    return window.nextIndex() < logEnd.get();
  }

  private long readLogEnd() {
    return logEnd.accumulateAndGet(getRaftLog().getNextIndex(), Math::max);
  }

  private boolean sendEntries(long first) throws RaftLogIOException {
    TermIndex previous = getPrevious(first);
    if (previous == null && first > 0 && first != getFollower().getSnapshotIndex() + 1) {
      return false; // It has been purged, so a snapshot is due.
    }
    long end = Math.min(readLogEnd(), first + RatisSettings.APPEND_ENTRIES);
    List<LogEntryProto> entries = new ArrayList<>();
    int bytes = 0;
    for (long index = first; index < end; index++) {
      LogEntryProto entry = getRaftLog().get(index);
      if (entry == null || isHeldBack(entry)) {
        break;
      }
      if (bytes > 0 && bytes + entry.getSerializedSize() > REQUEST_BYTES) {
        bytes = Math.max(bytes, REQUEST_BYTES); // It counts as full.
        break;
      }
      entries.add(entry);
      bytes += entry.getSerializedSize();
      if (bytes >= REQUEST_BYTES || !window.hasRoomFor(Math.max(bytes, AppendWindow.FULL_BYTES))) {
        break; // Looking at the next entry could load a whole segment in vain.
      }
    }
    return !entries.isEmpty() && window.hasRoomFor(bytes) && send(first, entries, previous, bytes);
  }

  /**
   * A change of the voters waits until all earlier requests are confirmed. If one of them were
   * repeated, the follower would keep the change in its log but drop it from its configuration.
   *
   * <p>An only voter also syncs the change first. A new leader completes a change without a
   * majority of the old voters, so a voter that had forgotten it could lead beside the two that it
   * has added.
   */
  private boolean isHeldBack(LogEntryProto entry) {
    return entry.hasConfigurationEntry()
        && (!window.isEmpty()
            || (entry.getConfigurationEntry().getOldPeersCount() == 1
                && getRaftLog().getFlushIndex() < entry.getIndex()));
  }

  /** Throws if the term has ended, in which case the entries could be those of another leader. */
  private AppendEntriesRequestProto requestOf(
      List<LogEntryProto> entries, @Nullable TermIndex previous) {
    return getLeaderState()
        .newAppendEntriesRequestProto(getFollower(), entries, previous, CallId.getAndIncrement());
  }

  private boolean send(
      long first, List<LogEntryProto> entries, @Nullable TermIndex previous, int bytes) {
    AppendEntriesRequestProto request = requestOf(entries, previous);
    var sent =
        new AppendWindow.Request(
            request.getServerRequest().getCallId(),
            first,
            entries.size(),
            bytes,
            FollowerLink.nowMs());
    if (!window.add(sent)) {
      return false;
    }
    resetHeartbeatTrigger();
    getFollower().updateNextIndex(sent.last() + 1);
    getFollower().updateLastRpcSendTime(entries.isEmpty());
    CompletableFuture<Bytes> response = link.append(request);
    var unused = response.whenComplete((frame, failure) -> onResponse(sent, response));
    return true;
  }

  /** Runs on the transport's thread, so it must not block. */
  private void onResponse(AppendWindow.Request request, CompletableFuture<Bytes> response) {
    try {
      if (!window.onReply(request, link.appendReply(response), FollowerLink.nowMs())) {
        throw new IOException("its reply does not match the request");
      }
      if (getFollower().updateMatchIndex(window.matchIndex())) {
        getLeaderState().onFollowerSuccessAppendEntries(getFollower());
      }
    } catch (IOException | RuntimeException e) {
      if (window.onFailure(request)) {
        link.onFailure(e);
      }
    }
    if (!link.isReady() || hasAppendEntries()) {
      signal.release();
    }
  }

  private void install(SnapshotInfo snapshot) throws InterruptedIOException {
    try {
      for (var chunk : newInstallSnapshotRequests(UUID.randomUUID().toString(), snapshot)) {
        InstallSnapshotReplyProto reply = getServerRpc().installSnapshot(chunk);
        if (!reply.getServerReply().getSuccess()) {
          throw new IOException("it has declined a snapshot: " + reply.getResult());
        }
      }
      window.onSnapshot(snapshot.getIndex());
      getFollower().setSnapshotIndex(snapshot.getIndex());
      getFollower().setAttemptedToInstallSnapshot();
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException | IllegalStateException e) {
      // Ratis throws the latter if a later snapshot has replaced the file.
      link.onFailure(e);
    }
  }

  @Override
  public long getCallId() {
    return CallId.get();
  }

  @Override
  public Comparator<Long> getCallIdComparator() {
    return CallId.getComparator();
  }
}
