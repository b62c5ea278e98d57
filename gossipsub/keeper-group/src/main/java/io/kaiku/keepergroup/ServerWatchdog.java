package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Leader;
import java.io.IOException;
import java.util.stream.Stream;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Detects the states from which Ratis does not recover by itself. It counts checks instead of time,
 * so that a pause of the process triggers nothing.
 */
final class ServerWatchdog {
  static final long CHECK_MS = 250;

  private final RaftServer.Division division;
  private final OutboundRpc rpc;
  private final LogEvents events;
  private final ServerFate fate;
  private final Stall isolation = new Stall(750);
  private final Stall keeper = new Stall(3_000);
  private final Stall election = new Stall(10_000);
  private final Stall writes = new Stall(30_000);

  /** Detects a condition that lasts while a counter stands still. */
  private static final class Stall {
    private final long limitMs;
    private long lastProgress;
    private long elapsedMs;

    Stall(long limitMs) {
      this.limitMs = limitMs;
    }

    boolean persists(boolean condition, long progress) {
      elapsedMs = condition && progress == lastProgress ? elapsedMs + CHECK_MS : 0;
      lastProgress = progress;
      return elapsedMs >= limitMs;
    }
  }

  ServerWatchdog(RaftServer.Division division, OutboundRpc rpc, LogEvents events, ServerFate fate) {
    this.division = division;
    this.rpc = rpc;
    this.events = events;
    this.fate = fate;
  }

  /** Stops a server that has closed itself, or one of whose threads has died. */
  void checkAlive() {
    DivisionInfo info = division.getInfo();
    RaftLog log = division.getRaftLog();
    if (!info.isAlive()) {
      if (isVoter(division.getId())) {
        fate.fail(new IOException("Ratis has stopped, and has logged the cause"));
      } else {
        // A candidate also closes if it is a listener, or lacks the entry that adds it.
        boolean isRemoved =
            info.isLeader()
                && division.getRaftConf().getPreviousPeers().isEmpty()
                && log.getLastCommittedIndex() >= division.getRaftConf().getLogEntryIndex();
        fate.stop(isRemoved ? new ServerFate.Removed() : new ServerFate.Reload());
      }
    } else if (election.persists(info.isCandidate(), rpc.voteRequests())) {
      fate.fail(new IOException("an election cannot save its term"));
    } else if (writes.persists(log.getFlushIndex() < log.getNextIndex() - 1, log.getFlushIndex())) {
      fate.fail(new IOException("a write does not complete"));
    }
  }

  /**
   * Returns whether this member leads but has lost its majority, or its keeper has stopped polling.
   * Ratis notices a lost majority only while nothing is proposed. A keeper that has stopped polling
   * never learns that it leads, so it cannot hand over.
   */
  boolean shouldStepDown() {
    DivisionInfo info = division.getInfo();
    int voters = division.getRaftConf().getCurrentPeers().size();
    boolean leads = info.isLeader() && voters > 1 && isVoter(division.getId());
    Leader known = events.polledLeader();
    boolean isUnaware = known.peer() == null || known.term() != info.getCurrentTerm();
    boolean isIsolated =
        isolation.persists(
            leads && 1 + responsiveVoters().count() <= voters / 2, info.getCurrentTerm());
    return keeper.persists(leads && isUnaware && !events.isEmpty(), events.polls()) || isIsolated;
  }

  boolean isWriting() {
    return writes.elapsedMs <= CHECK_MS;
  }

  Stream<FollowerLink> responsiveVoters() {
    return rpc.followers()
        .filter(
            link ->
                isVoter(link.appender.getFollowerId())
                    && link.silenceMs() <= division.properties().maxRpcTimeoutMs());
  }

  boolean isVoter(RaftPeerId id) {
    return division.getRaftConf().getCurrentPeers().stream()
        .anyMatch(peer -> peer.getId().equals(id));
  }
}
