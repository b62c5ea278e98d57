package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.sites.SiteExchange;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Moves a keeper's commands through its log in <em>rounds</em>. A lone keeper applies the commands
 * that have arrived as one entry, syncs its store and acknowledges. A member applies what its log
 * has committed, acknowledges, and proposes what has arrived.
 */
final class Rounds {
  /**
   * The most bytes of entries that one round applies, so that a long replay does not hold up
   * readers and leases.
   */
  private static final int ROUND_BYTES = 4 << 20;

  private final GroupContext context;
  private final Proposer proposer;
  private final Barriers barriers;
  private final ReadQuorum reads;
  private final BatchAdmission admission;
  private final Applier applier;
  private final Pulses pulses;
  private final SiteExchange exchange;
  private final TableUpkeep tables;

  private long dueMs = Long.MAX_VALUE;

  Rounds(
      GroupContext context,
      Proposer proposer,
      Barriers barriers,
      ReadQuorum reads,
      BatchAdmission admission,
      Applier applier,
      Pulses pulses,
      SiteExchange exchange,
      TableUpkeep tables) {
    this.context = context;
    this.proposer = proposer;
    this.barriers = barriers;
    this.reads = reads;
    this.admission = admission;
    this.applier = applier;
    this.pulses = pulses;
    this.exchange = exchange;
    this.tables = tables;
  }

  void schedule(long delayMs) {
    if (context.nowMs + delayMs < dueMs) {
      dueMs = context.nowMs + delayMs;
      context.out.after(delayMs, new KeeperTimer(Envelope.GROUP, KeeperTimer.Kind.SYNC));
    }
  }

  /** Runs the round that was scheduled. */
  void onTimer() {
    dueMs = Long.MAX_VALUE;
    run();
  }

  void run() {
    if (context.role() instanceof KeeperRole.Member member) {
      applyCommitted(member);
    }
    if (context.isStopped()) {
      return;
    }
    if (context.leading() != null && context.checkpoints.isDue(proposer.ageMs())) {
      barriers.proposeOnce(LogCommand.Checkpoint.class, new LogCommand.Checkpoint());
    }
    exchange.propose();
    tables.propose();
    reads.advance(applier.hasPassedRecords());
    if (reads.isConfirmed()) {
      schedule(1); // The log records that it has delivered an entry only after its wake-up.
    }
    PeerId leader = context.remoteLeader();
    if (barriers.request() && leader != null) {
      pulses.send(leader);
    }
    if (context.isLone()) {
      commitAlone(Objects.requireNonNull(context.sequencer()));
    } else if (context.role() instanceof KeeperRole.Member member
        && member.leader != null
        && context.leads()) {
      if (context.sequencer() == null && context.membership.isFounding && proposer.isIdle()) {
        Founding.proposeTables(context, proposer);
      }
      admission.withdrawUnstorable();
      long pauseMs = proposer.propose(member.log, member.leader.term());
      if (pauseMs > 0) {
        schedule(pauseMs);
      }
    }
    if (!context.isStopped() && applier.hasPassedRecords()) {
      admission.acknowledge();
      long delayMs = exchange.send();
      delayMs = tables.isDue() ? 0 : delayMs;
      if (delayMs >= 0) {
        schedule(delayMs);
      }
      context.checkpoints.advance();
    }
  }

  private void commitAlone(Sequencer sequencer) {
    LogEntry entry = proposer.takeAll();
    if (entry != null) {
      applier.apply(sequencer, sequencer.mark().index() + 1, entry);
      context.topics.syncWritten();
      passBarriers(entry);
    }
  }

  private void applyCommitted(KeeperRole.Member member) {
    member.log.keepAlive();
    int bytes = 0;
    try {
      for (GroupLog.Event event;
          bytes < ROUND_BYTES && applier.canApply() && (event = member.log.poll()) != null; ) {
        onLogEvent(member, event);
        bytes += event instanceof GroupLog.Committed committed ? committed.entry().size() : 0;
      }
    } catch (MalformedException e) {
      context.stop("it cannot apply its group's log: " + e.getMessage());
    }
    if (bytes >= ROUND_BYTES) {
      schedule(0);
    }
  }

  private void onLogEvent(KeeperRole.Member member, GroupLog.Event event)
      throws MalformedException {
    switch (event) {
      case GroupLog.Committed committed -> {
        boolean hadTables = context.sequencer() != null;
        LogEntry entry = applier.onCommitted(committed);
        if (entry != null) {
          proposer.onCommitted(entry);
          passBarriers(entry);
        }
        if (!hadTables && context.sequencer() != null) {
          proposer.onLeaderChanged();
        }
      }
      case GroupLog.Snapshot snapshot -> applier.onSnapshot(snapshot);
      case GroupLog.Voters changed -> member.onVoters(changed);
      case GroupLog.Dropped() -> proposer.dropAll();
      case GroupLog.Leader change ->
          onLeader(
              member, change.peer() == null ? null : new Leadership(change.peer(), change.term()));
    }
  }

  private void onLeader(KeeperRole.Member member, @Nullable Leadership leader) {
    if (!Objects.equals(leader, member.leader)) {
      member.leader = leader;
      proposer.onLeaderChanged();
      if (leader != null) {
        context.emit(
            Envelope.GROUP,
            new KeeperEvent.Notice(
                (context.leads() ? "it" : leader.peer())
                    + " leads the keeper group in term "
                    + leader.term()));
        barriers.await(leader, this::checkMark);
      }
    }
  }

  /**
   * Stops this member if the log has lost entries. After a barrier, an intact log has delivered
   * every entry that this member has ever applied.
   */
  private void checkMark() {
    Sequencer sequencer = context.sequencer();
    if (sequencer != null && !sequencer.hasApplied(context.membership.mark)) {
      context.onLogRolledBack();
    }
  }

  private void passBarriers(LogEntry entry) {
    for (LogCommand command : entry.commands()) {
      if (command instanceof LogCommand.Barrier(long token) && applier.hasPassedRecords()) {
        barriers.onApplied(token);
      }
    }
    if (barriers.hasUnrequested()) {
      schedule(0);
    }
  }
}
