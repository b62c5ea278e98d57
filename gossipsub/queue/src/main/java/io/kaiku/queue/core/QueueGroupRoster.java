package io.kaiku.queue.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.queue.core.QueueGroupNotice.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The other members of a queue group, and how their filters differ from the local one. Not
 * thread-safe.
 */
final class QueueGroupRoster {
  /** How long a member may be silent before its buckets are taken over. */
  static final long SILENCE_MS = 3_000;

  /** How long the first member waits for others that start at the same time. */
  private static final long SETTLE_MS = 500;

  final QueueGroupFilter filter;
  private final Function<List<String>, Predicate<String>> compiler;
  private final Map<PeerId, RemoteMember> members = new LinkedHashMap<>();
  private final List<QueueGroupNotice> notices = new ArrayList<>();

  /** The members that have declared other subjects. Outside a rollout, there are none. */
  private final List<RemoteMember> differing = new ArrayList<>();

  /** The time on {@link LocalMember#clockMs} since which each other peer offers the group. */
  private final Map<PeerId, Long> offeredSinceMs = new HashMap<>();

  /**
   * The time on that clock before which no bucket without an owner is taken. It is set after the
   * first lookup.
   */
  private long settledMs = Long.MAX_VALUE;

  QueueGroupRoster(QueueGroupFilter filter, Function<List<String>, Predicate<String>> compiler) {
    this.filter = filter;
    this.compiler = compiler;
  }

  @Nullable RemoteMember get(PeerId peer) {
    return members.get(peer);
  }

  Collection<RemoteMember> all() {
    return members.values();
  }

  Set<PeerId> peers() {
    return new LinkedHashSet<>(members.keySet());
  }

  /** Sets the other peers that offer the group, after a lookup in the directory. */
  void onOffered(Set<PeerId> peers, long clockMs) {
    settledMs = Math.min(settledMs, clockMs + SETTLE_MS);
    offeredSinceMs.keySet().retainAll(peers);
    peers.forEach(peer -> offeredSinceMs.putIfAbsent(peer, clockMs));
  }

  /** Returns whether a peer has just offered the group, and has not sent a status yet. */
  boolean expectsMember(long clockMs) {
    return offeredSinceMs.entrySet().stream()
        .anyMatch(offer -> get(offer.getKey()) == null && clockMs - offer.getValue() < SILENCE_MS);
  }

  /** Returns whether all members that started before or with the local one should be known. */
  boolean isSettled(long clockMs) {
    return clockMs >= settledMs && !expectsMember(clockMs);
  }

  /** Returns whether an ID is that of the local member, or of another that is not silent. */
  boolean isAlive(LocalMember self, long id) {
    for (RemoteMember member : all()) {
      if (member.id == id) {
        return true;
      }
    }
    return id == self.id;
  }

  /** Returns the members that are neither leaving nor stuck, the oldest first. */
  List<RemoteMember> staying() {
    return all().stream()
        .filter(member -> !member.leaving && !member.stuck)
        .sorted(
            Comparator.<RemoteMember>comparingLong(member -> member.startedMs)
                .thenComparingLong(member -> member.id))
        .toList();
  }

  /**
   * Records a status, and returns its sender. If the sender has restarted, the caller must first
   * remove its earlier incarnation.
   */
  RemoteMember update(PeerId from, QueueGroupStatus status, long nowMs) {
    QueueGroupFilter declared = status.filter();
    RemoteMember member = members.get(from);
    if (member == null) {
      member = new RemoteMember(from, status, nowMs);
      members.put(from, member);
      differing.add(member); // until it has declared its filter
    }
    member.update(status, nowMs);
    if (!declared.equals(QueueGroupFilter.WITHHELD) && !declared.equals(member.filter)) {
      setFilter(member, declared);
    }
    return member;
  }

  private void setFilter(RemoteMember member, QueueGroupFilter declared) {
    member.filter = declared;
    member.subjects = compiler.apply(declared.patterns());
    differing.remove(member);
    if (!declared.subjects().equals(filter.subjects())) {
      differing.add(member);
      notices.add(new QueueGroupNotice(Kind.OTHER_SUBJECTS, member.peer, declared.subjects()));
    }
    if (!declared.type().equals(filter.type())) {
      notices.add(new QueueGroupNotice(Kind.OTHER_TYPE, member.peer, declared.type()));
    }
  }

  void remove(RemoteMember member) {
    members.remove(member.peer);
    differing.remove(member);
  }

  /**
   * Returns whether the group's events belong to members that take another type than the local one:
   * to those that take all types, or else to those with the type of the oldest member.
   */
  boolean prefersOtherType(LocalMember self) {
    if (filter.type().isEmpty()) {
      return false;
    }
    RemoteMember oldest = null;
    for (RemoteMember other : all()) {
      if (other.leaving || other.filter.equals(QueueGroupFilter.WITHHELD)) {
        continue;
      }
      if (other.filter.type().isEmpty()) {
        return true;
      }
      if (oldest == null
          ? other.isOlderThan(self.startedMs, self.id)
          : other.isOlderThan(oldest.startedMs, oldest.id)) {
        oldest = other;
      }
    }
    return oldest != null && !oldest.filter.type().equals(filter.type());
  }

  boolean filtersDiffer() {
    return !differing.isEmpty();
  }

  /** Returns whether the filter of some member rejects a subject that the local filter accepts. */
  boolean anyRejects(String subject) {
    return filtersDiffer() && differing.stream().anyMatch(member -> !member.subjects.test(subject));
  }

  /** Returns whether some member wants an event that the local filter rejects. */
  boolean anyWants(QueueGroupJob<?> job) {
    return filtersDiffer() && differing.stream().anyMatch(member -> member.wants(job));
  }

  /** Returns the members that can handle an event, with leaving ones only if no other can. */
  List<RemoteMember> handlersOf(QueueGroupJob<?> job) {
    List<RemoteMember> able = all().stream().filter(member -> member.canHandle(job)).toList();
    List<RemoteMember> staying = able.stream().filter(member -> !member.leaving).toList();
    return staying.isEmpty() ? able : staying;
  }

  void notice(Kind kind, PeerId peer) {
    notices.add(new QueueGroupNotice(kind, peer, ""));
  }

  List<QueueGroupNotice> takeNotices() {
    List<QueueGroupNotice> taken = List.copyOf(notices);
    notices.clear();
    return taken;
  }
}
