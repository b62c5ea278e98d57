package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Lets a leader respond to reads without committing an entry, as section 6.4 of Ongaro's
 * dissertation on Raft describes. A read waits until a majority has confirmed that it knows no
 * later term, and the leader has applied all that it has committed. No clock is involved.
 *
 * <p>A read that cannot be confirmed in this way waits for a {@linkplain Barriers barrier}.
 */
final class ReadQuorum {
  private static final int MAX_WAITING = 512;

  private static final long TIMEOUT_MS = 1_000;

  private final GroupContext context;
  private final Barriers barriers;

  /** The reads that have arrived before the open check was sent, and those that came later. */
  private List<Waiting> checked = new ArrayList<>();

  private List<Waiting> next = new ArrayList<>();

  private final Set<PeerId> confirming = new HashSet<>();
  private List<GroupLog.Voter> voters = List.of();
  private long request;
  private long term;
  private long sentMs;

  private record Waiting(PeerId client, Object key, Runnable task) {}

  ReadQuorum(GroupContext context, Barriers barriers) {
    this.context = context;
    this.barriers = barriers;
  }

  /** Runs a task once this keeper has all writes that any keeper has made visible before. */
  void await(PeerId client, Object key, Runnable task) {
    Sequencer sequencer = context.leading();
    // Without a table, a member may be of release 1.2, which does not know the check.
    if (sequencer != null && !sequencer.rows().isEmpty() && next.size() < MAX_WAITING) {
      next.add(new Waiting(client, key, task));
    } else {
      barriers.awaitFor(client, key, task);
    }
  }

  void onCheck(PeerId from, DurableMessage.TermCheck check) {
    if (context.isFellow(from)
        && context.role() instanceof KeeperRole.Member member
        && member.log.isWithin(check.replica(), check.term())) {
      context.send(from, Envelope.GROUP, new DurableMessage.TermConfirmed(check.request()));
    }
  }

  void onConfirmed(PeerId from, DurableMessage.TermConfirmed response) {
    if (response.request() == request
        && voters.stream().anyMatch(voter -> voter.peer().equals(from))) {
      confirming.add(from);
    }
  }

  /** Returns whether reads wait only until this keeper has applied what is committed. */
  boolean isConfirmed() {
    return !checked.isEmpty() && 2 * confirming.size() > voters.size();
  }

  /**
   * Runs the reads that are confirmed, and sends the next check.
   *
   * @param isStored whether the store has all records of the applied entries
   */
  void advance(boolean isStored) {
    if ((checked.isEmpty() && next.isEmpty())
        || !(context.role() instanceof KeeperRole.Member member)) {
      return;
    }
    Leadership leader = context.leads() ? member.leader : null;
    if (leader == null
        || leader.term() != term
        || !voters.equals(member.voters)
        || context.nowMs - sentMs > TIMEOUT_MS) {
      take().forEach(read -> barriers.awaitFor(read.client, read.key, read.task));
    } else if (isConfirmed() && isStored && member.log.isCurrent(term)) {
      take().forEach(read -> read.task.run());
    }
    if (checked.isEmpty() && !next.isEmpty()) {
      checked = next;
      next = new ArrayList<>();
      if (leader != null) {
        check(member, leader.term());
      }
      if (leader == null || isConfirmed()) {
        advance(isStored);
      }
    }
  }

  private List<Waiting> take() {
    List<Waiting> reads = checked;
    checked = List.of();
    return reads;
  }

  private void check(KeeperRole.Member member, long leaderTerm) {
    request = context.random.nextLong(1, Batch.MAX_NUMBER);
    term = leaderTerm;
    voters = member.voters;
    sentMs = context.nowMs;
    confirming.clear();
    for (GroupLog.Voter voter : voters) {
      if (voter.peer().equals(context.self)) {
        confirming.add(context.self);
      } else {
        context.send(
            voter.peer(),
            Envelope.GROUP,
            new DurableMessage.TermCheck(request, term, voter.replica()));
      }
    }
  }
}
