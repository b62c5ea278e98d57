package io.kaiku.queue.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.queue.core.OwnerTable.Ownership;
import io.kaiku.queue.core.QueueGroupStatus.Ahead;
import io.kaiku.queue.core.QueueGroupStatus.Claim;
import io.kaiku.queue.core.QueueGroupStatus.StreamInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Applies what the other members of a queue group report, and their silence, to the local state.
 * Not thread-safe.
 */
final class StatusMerger<E> {
  /** How long a former owner looks for events that its successor has not received. */
  private static final long SUCCESSION_MS = 60_000;

  /** How long an event waits for an owner that receives nothing of its stream. */
  private static final long STALL_MS = 3_000;

  /** The most open events of a bucket that successive statuses can add up to. */
  private static final int MAX_MERGED_OPEN = 4 * QueueGroupStatus.MAX_OPEN;

  private final LocalMember self;
  private final QueueGroupRoster roster;
  private final OwnerTable table;
  private final MemberBacklog<E> backlog;
  private final QueueGroupStreams streams;

  StatusMerger(
      LocalMember self, QueueGroupRoster roster, OwnerTable table, MemberBacklog<E> backlog) {
    this.self = self;
    this.roster = roster;
    this.table = table;
    this.backlog = backlog;
    this.streams = backlog.streams;
  }

  void removeSilent() {
    for (RemoteMember member : List.copyOf(roster.all())) {
      if (self.clockMs - member.lastStatusMs >= QueueGroupRoster.SILENCE_MS) {
        remove(member);
      }
    }
  }

  private void remove(RemoteMember member) {
    roster.remove(member);
    if (!member.leaving) {
      roster.notice(QueueGroupNotice.Kind.SILENT, member.peer);
    }
    backlog.addMissed(member.delegated.size());
    for (int bucket = 0; bucket < Buckets.COUNT; bucket++) {
      for (QueueGroupJob<E> job : backlog.pending(bucket)) {
        job.abandoned |= job.isPlaceholder() && member.wants(job);
      }
    }
  }

  /** Merges the status of another member. */
  void onStatus(PeerId from, QueueGroupStatus status, long nowMs) {
    RemoteMember known = roster.get(from);
    if (known == null && roster.all().size() >= QueueGroupMember.MAX_MEMBERS - 1) {
      roster.notice(QueueGroupNotice.Kind.FULL, from);
      return;
    }
    if (known != null && known.id != status.member()) {
      remove(known);
    } else if (known != null && known.counter >= status.counter()) {
      return;
    }
    RemoteMember sender = roster.update(from, status, nowMs);
    sender.lastStatusMs = self.clockMs;
    List<@Nullable QueueGroupStream> sources = new ArrayList<>();
    for (StreamInfo stream : status.streams()) {
      // Ignore a stream that is about to expire, or the members would renew it for each other.
      boolean current = stream.idleMs() < QueueGroupStreams.TTL_MS - SUCCESSION_MS;
      QueueGroupStream source =
          current ? streams.reported(stream.id(), nowMs - stream.idleMs()) : null;
      if (source != null && stream.began() > 0) {
        source.firstReported = Math.min(source.firstReported, stream.began());
        source.lastReported =
            Math.max(source.lastReported, Math.max(stream.began(), stream.received()));
      }
      sources.add(source);
    }
    Map<Integer, List<Ahead>> ahead =
        status.ahead().stream().collect(Collectors.groupingBy(Ahead::bucket));
    long merged = 0;
    for (Claim claim : status.claims()) {
      for (int bucket = 0; bucket < Buckets.COUNT; bucket++) {
        if (Buckets.contains(claim.buckets() & ~merged, bucket)) {
          merge(bucket, claim, ahead.getOrDefault(bucket, List.of()), sources, sender, nowMs);
        }
      }
      merged |= claim.buckets();
    }
    backlog.adopt(sender.newDelegations(status));
    if (roster.filtersDiffer()) {
      reviewSkipped();
    }
    checkStall(sender, nowMs);
  }

  private void merge(
      int bucket,
      Claim claim,
      List<Ahead> ahead,
      List<@Nullable QueueGroupStream> sources,
      RemoteMember sender,
      long nowMs) {
    Ownership entry = table.get(bucket);
    boolean newer =
        claim.term() > entry.term || (claim.term() == entry.term && claim.owner() > entry.owner);
    if (newer) {
      table.setOwner(bucket, claim.term(), claim.owner());
    } else if (claim.term() != entry.term
        || claim.owner() != entry.owner
        || entry.owner == self.id) {
      return;
    }
    // The position of a bucket's new owner does not cover the events before the first one that it
    // received, which the previous owner must handle. After a hand-over, the previous owner thus
    // accepts positions only from the new owner, whose status shows where each stream began.
    boolean checksSuccessor = entry.succeededThis && self.clockMs - entry.sinceMs < SUCCESSION_MS;
    if (checksSuccessor && sender.id != entry.owner) {
      return;
    }
    List<@Nullable QueueGroupStream> accepted = new ArrayList<>(sources);
    if (checksSuccessor) {
      accepted.replaceAll(
          source -> source != null && source.received >= sender.began(source) - 1 ? source : null);
    }
    mergeProgress(bucket, claim, ahead, accepted);
    backlog.trim(
        bucket,
        job ->
            checksSuccessor
                && (sender.began(job.source) == 0
                    ? nowMs - job.receivedMs >= Rebalancer.ORPHAN_MS
                    : job.sequence < sender.began(job.source)));
  }

  /** Adds what a status reports as finished in a bucket, for the streams that are not null. */
  private void mergeProgress(
      int bucket, Claim claim, List<Ahead> ahead, List<@Nullable QueueGroupStream> sources) {
    backlog.updateProgress(bucket);
    backlog.skipped(bucket).onPassedLocally();
    for (int i = 0; i < sources.size(); i++) {
      QueueGroupStream source = sources.get(i);
      if (source != null) {
        source.pass(bucket, claim.positions().get(i));
        source.lastReported = Math.max(source.lastReported, source.position(bucket));
      }
    }
    for (Ahead entry : ahead) {
      QueueGroupStream source = sources.get(entry.stream());
      if (source != null) {
        source.pass(bucket, entry.frontier(), entry.open());
      }
    }
    if (!ahead.isEmpty() && streams.openEvents(bucket) > MAX_MERGED_OPEN) {
      streams.all().forEach(source -> source.forgetAhead(bucket));
    }
    backlog.skipped(bucket).onPassedRemotely();
  }

  /**
   * Queues the skipped events that a member now wants, or delegates them to that member if the
   * bucket's position has passed them.
   */
  private void reviewSkipped() {
    for (int bucket = 0; bucket < Buckets.COUNT; bucket++) {
      SkippedEvents<E> skipped = backlog.skipped(bucket);
      backlog.updateProgress(bucket);
      skipped.onPassedLocally();
      backlog.restore(bucket, roster::anyWants);
      for (QueueGroupJob<E> job :
          skipped.takePassed(each -> roster.anyWants(each) && !roster.handlersOf(each).isEmpty())) {
        RemoteMember handler = roster.handlersOf(job).getFirst();
        if (handler.delegated.size() < QueueGroupStatus.MAX_DELEGATED) {
          self.announce();
          handler.delegated.put(job.id(), self.dueCounter);
        } else {
          backlog.addMissed(1);
        }
      }
    }
  }

  /**
   * Checks whether an owner lacks events that wait in its buckets. The next status then asks for
   * these buckets.
   */
  private void checkStall(RemoteMember owner, long nowMs) {
    boolean before = owner.isStalled();
    backlog.wantedAt(owner).forEach(job -> owner.checkStall(job, STALL_MS, nowMs));
    if (!before && owner.isStalled() && !owner.leaving) {
      roster.notice(QueueGroupNotice.Kind.STALLED, owner.peer);
    }
  }
}
