package io.kaiku.queue.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.queue.core.OwnerTable.Ownership;
import io.kaiku.queue.core.QueueGroupStatus.Ahead;
import io.kaiku.queue.core.QueueGroupStatus.Claim;
import io.kaiku.queue.core.QueueGroupStatus.StreamInfo;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Describes the state of the local member of a queue group to another member. Not thread-safe. */
final class StatusWriter<E> {
  private final LocalMember self;
  private final QueueGroupRoster roster;
  private final OwnerTable table;
  private final MemberBacklog<E> backlog;
  private final QueueGroupStreams streams;

  StatusWriter(
      LocalMember self, QueueGroupRoster roster, OwnerTable table, MemberBacklog<E> backlog) {
    this.self = self;
    this.roster = roster;
    this.table = table;
    this.backlog = backlog;
    this.streams = backlog.streams;
  }

  /** Returns the next status for a peer. */
  QueueGroupStatus statusFor(PeerId peer, long nowMs) {
    RemoteMember recipient = roster.get(peer);
    Map<Claim, Long> rows = new LinkedHashMap<>();
    List<Ahead> ahead = new ArrayList<>();
    for (int bucket = 0; bucket < Buckets.COUNT; bucket++) {
      backlog.updateProgress(bucket);
      if (table.owns(bucket)) {
        backlog.advanceIfIdle(bucket);
      }
      if (table.get(bucket).term > 0) {
        rows.merge(rowOf(bucket), 1L << bucket, (first, second) -> first | second);
        ahead.addAll(streams.ahead(bucket));
      }
    }
    List<Claim> claims = new ArrayList<>();
    rows.forEach(
        (row, buckets) -> claims.add(new Claim(buckets, row.term(), row.owner(), row.positions())));
    return new QueueGroupStatus(
        self.id,
        self.startedMs,
        ++self.counter,
        self.leaving,
        streams.all().stream().map(source -> infoOf(source, nowMs)).toList(),
        claims,
        roster.filter,
        recipient == null || self.stuck ? 0 : recipient.stalledBuckets(backlog.wantedAt(recipient)),
        recipient == null ? List.of() : List.copyOf(recipient.delegated.keySet()),
        ahead,
        self.stuck || self.standsBy);
  }

  private Claim rowOf(int bucket) {
    Ownership entry = table.get(bucket);
    return new Claim(
        0,
        entry.term,
        entry.owner,
        streams.all().stream().map(source -> source.position(bucket)).toList());
  }

  private static StreamInfo infoOf(QueueGroupStream source, long nowMs) {
    return new StreamInfo(
        source.id,
        Math.max(0, nowMs - source.activeMs),
        source.began,
        source.received,
        source.cutoff);
  }
}
