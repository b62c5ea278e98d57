package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.core.Backlog.Source;
import io.kaiku.services.core.Backlog.Task;
import io.kaiku.services.core.GroupStatus.Claim;
import io.kaiku.services.core.GroupStatus.StreamInfo;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of one member of a queue group. The group has no coordinator. Not thread-safe.
 *
 * <p>Every member receives all events, and each of the 64 buckets has one owner that handles its
 * events. The members exchange their whole table of owners and positions, and the higher term wins.
 *
 * <p>Only the owner passes a bucket on. It does so when no event of the bucket is running and the
 * successor has received all that it leaves, so each event is handled once. The bucket of a member
 * that has fallen silent goes to the oldest member, which has received the most. That one starts at
 * the last reported position, and so repeats what was handled after it.
 *
 * @param <E> the event type
 */
public final class GroupMember<E> {
  /** The interval of {@link #tick}. */
  public static final long TICK_MS = 100;

  /** The interval at which members exchange their status if no owner has changed. */
  public static final long STATUS_INTERVAL_MS = 500;

  /** The most members, because each needs a bucket. */
  public static final int MAX_MEMBERS = Backlog.BUCKETS;

  /** How long a member may be silent before its buckets are taken over. */
  static final long SILENCE_MS = 3_000;

  /** How long the first member waits for others that start at the same time. */
  private static final long SETTLE_MS = 500;

  /** How long a former owner looks for events that its successor has not received. */
  private static final long SUCCESSION_MS = 60_000;

  /** How long an event waits for a successor that knows nothing of its stream. */
  private static final long ORPHAN_MS = 5_000;

  /** How long a stream counts as active after an event. */
  private static final long ACTIVE_MS = 1_000;

  private final long id;
  private final long startedMs;
  private final Backlog<E> backlog;
  private final List<Ownership> table = new ArrayList<>();
  private final Map<PeerId, Member> members = new LinkedHashMap<>();

  /** The counter of the latest status that each member has answered. */
  private final Map<PeerId, Long> confirmed = new HashMap<>();

  /**
   * The time on {@link #clockMs} before which no bucket without an owner is taken. It is set after
   * the first lookup.
   */
  private long settledMs = Long.MAX_VALUE;

  /** The time on {@link #clockMs} since which each other peer offers the group. */
  private final Map<PeerId, Long> offeredSinceMs = new HashMap<>();

  /** A clock that does not run while the process is frozen. */
  private long clockMs;

  private long lastTickMs;
  private long counter;
  private long owned;

  /** The own buckets that start no further event, because they are about to be passed on. */
  private long releasing;

  private long missed;
  private boolean leaving;
  private boolean inputEnded;

  /** The counter of the first status that has the last change made here. */
  private long dueCounter;

  /** The owner of one bucket; it has none in term 0. */
  private static final class Ownership {
    long term;
    long owner;
    long sinceMs;

    /** Whether this member was the previous owner. */
    boolean succeededThis;
  }

  /**
   * @param began the first event that the member has received of each stream
   */
  private record Member(
      long id,
      long startedMs,
      long counter,
      boolean leaving,
      Map<Bytes, Long> began,
      long lastStatusMs) {
    long began(Source source) {
      return began.getOrDefault(source.id, 0L);
    }
  }

  /**
   * Creates a member without buckets.
   *
   * @param id a random number
   */
  public GroupMember(long id, long maxBacklogBytes, long nowMs) {
    this.id = id;
    this.startedMs = nowMs;
    this.lastTickMs = nowMs;
    this.backlog = new Backlog<>(maxBacklogBytes);
    for (int i = 0; i < Backlog.BUCKETS; i++) {
      table.add(new Ownership());
    }
  }

  /** Queues the next event of a stream. Returns whether it is in a bucket of this member. */
  public boolean add(Bytes stream, long sequence, String key, E event, int size, long nowMs) {
    int bucket = Backlog.bucketOf(key, sequence);
    backlog.add(stream, sequence, bucket, event, size, nowMs);
    return Backlog.contains(owned, bucket);
  }

  /** Records the next event of a stream, which the group does not handle. */
  public void skip(Bytes stream, long sequence, long nowMs) {
    var unused = backlog.skip(stream, sequence, nowMs);
  }

  /** Starts the next event that this member has to handle, or returns null. */
  public @Nullable Task<E> poll() {
    return backlog.poll(owned & ~releasing);
  }

  /** Records that an event from {@link #poll} has been handled. */
  public void complete(Task<E> task) {
    backlog.complete(task);
    if (leaving && backlog.isDrained(owned)) {
      // A member that stops later takes over what is left, and needs the final positions.
      dueCounter = counter + 1;
    }
  }

  /** Sets the other peers that offer the group, after a lookup in the directory. */
  public void onOffered(Set<PeerId> peers) {
    settledMs = Math.min(settledMs, clockMs + SETTLE_MS);
    offeredSinceMs.keySet().retainAll(peers);
    peers.forEach(peer -> offeredSinceMs.putIfAbsent(peer, clockMs));
  }

  /** Returns the peers of the other members that are not silent. */
  public Set<PeerId> peers() {
    return new LinkedHashSet<>(members.keySet());
  }

  /** Returns the number of buckets that this member owns. */
  public int buckets() {
    return Long.bitCount(owned);
  }

  /** Returns the number of events that wait for this member. */
  public int waiting() {
    return backlog.count(owned);
  }

  /**
   * Returns whether a member that was last sent the status with a counter should be sent the next
   * at once.
   */
  public boolean isOutdated(long sentCounter) {
    return sentCounter < dueCounter;
  }

  /** Records that a member has answered the status with a counter. Merge its answer first. */
  public void onConfirmed(PeerId peer, long sentCounter) {
    if (members.containsKey(peer)) {
      confirmed.merge(peer, sentCounter, Math::max);
    }
  }

  /**
   * Returns at most how many events this member should have handled but lacks, since the last call.
   */
  public long takeMissed() {
    long count = missed + backlog.takeMissed(owned);
    missed = 0;
    return count;
  }

  /**
   * Returns whether a leaving member needs no further events: it has no buckets, or no other member
   * can take them.
   */
  public boolean hasHandedOver() {
    if (!leaving) {
      return false;
    }
    if (staying().isEmpty()) {
      return !expectsMember();
    }
    // A successor that leaves at the same moment reports that in its response.
    return owned == 0
        && members.entrySet().stream()
            .allMatch(
                each ->
                    each.getValue().leaving
                        || !isOutdated(confirmed.getOrDefault(each.getKey(), 0L)));
  }

  /** Returns whether a peer has just offered the group, and has not sent a status yet. */
  private boolean expectsMember() {
    return offeredSinceMs.entrySet().stream()
        .anyMatch(
            offer ->
                !members.containsKey(offer.getKey()) && clockMs - offer.getValue() < SILENCE_MS);
  }

  /**
   * Begins to pass on all buckets.
   *
   * @param noMoreEvents whether the subscription has ended. Until then, a bucket is passed on only
   *     once this member has received all that its successor has not.
   */
  public void leave(boolean noMoreEvents) {
    leaving = true;
    inputEnded |= noMoreEvents;
    dueCounter = counter + 1;
    rebalance();
  }

  /**
   * Returns whether this member may stop. Its buckets have been passed on, or have been handled if
   * no other member can take them. The other members have acknowledged that, so none has crashed
   * and left events that only this member has.
   */
  public boolean hasLeft() {
    if (!inputEnded || !backlog.isDrained(owned) || !hasHandedOver()) {
      return false;
    }
    Set<Long> owners =
        table.stream()
            .map(entry -> entry.owner)
            .collect(Collectors.toCollection(LinkedHashSet::new));
    return table.stream().allMatch(entry -> entry.term > 0)
        && alive().containsAll(owners)
        && members.entrySet().stream()
            .allMatch(
                each ->
                    (each.getValue().leaving && !owners.contains(each.getValue().id))
                        || !isOutdated(confirmed.getOrDefault(each.getKey(), 0L)));
  }

  /** Detects silent members, and takes or passes on buckets. */
  public void tick(long nowMs) {
    clockMs += Math.min(nowMs - lastTickMs, 5 * TICK_MS);
    lastTickMs = nowMs;
    members.values().removeIf(member -> clockMs - member.lastStatusMs >= SILENCE_MS);
    confirmed.keySet().retainAll(members.keySet());
    backlog.expire(owned, nowMs);
    rebalance();
  }

  /** Returns the status to send to the other members. */
  public GroupStatus status(long nowMs) {
    List<Source> sources = List.copyOf(backlog.sources());
    Map<Claim, Long> rows = new LinkedHashMap<>();
    for (int i = 0; i < Backlog.BUCKETS; i++) {
      int bucket = i;
      if (Backlog.contains(owned, bucket)) {
        backlog.advanceIfIdle(bucket);
      }
      Ownership entry = table.get(bucket);
      if (entry.term > 0) {
        var row =
            new Claim(
                0,
                entry.term,
                entry.owner,
                sources.stream().map(source -> source.positions[bucket]).toList());
        rows.merge(row, 1L << bucket, (first, second) -> first | second);
      }
    }
    return new GroupStatus(
        id,
        startedMs,
        ++counter,
        leaving,
        sources.stream()
            .map(
                source ->
                    new StreamInfo(source.id, Math.max(0, nowMs - source.activeMs), source.began))
            .toList(),
        rows.entrySet().stream()
            .map(
                row ->
                    new Claim(
                        row.getValue(),
                        row.getKey().term(),
                        row.getKey().owner(),
                        row.getKey().positions()))
            .toList());
  }

  /** Merges the status of another member. */
  public void onStatus(PeerId from, GroupStatus status, long nowMs) {
    Member known = members.get(from);
    if (known == null
        ? members.size() >= MAX_MEMBERS - 1
        : known.id == status.member() && known.counter >= status.counter()) {
      return;
    }
    Map<Bytes, Long> began = new HashMap<>();
    List<@Nullable Source> sources = new ArrayList<>();
    for (StreamInfo stream : status.streams()) {
      began.put(stream.id(), stream.began());
      // Ignore a stream that is about to expire, or the members would renew it for each other.
      boolean current = stream.idleMs() < Backlog.STREAM_TTL_MS - SUCCESSION_MS;
      sources.add(current ? backlog.reported(stream.id(), nowMs - stream.idleMs()) : null);
    }
    var sender =
        new Member(
            status.member(),
            status.startedMs(),
            status.counter(),
            status.leaving(),
            began,
            clockMs);
    members.put(from, sender);
    long merged = 0;
    for (Claim claim : status.claims()) {
      for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
        if (Backlog.contains(claim.buckets() & ~merged, bucket)) {
          merge(bucket, claim, sources, sender, nowMs);
        }
      }
      merged |= claim.buckets();
    }
    rebalance();
  }

  private void merge(
      int bucket, Claim claim, List<@Nullable Source> sources, Member sender, long nowMs) {
    Ownership entry = table.get(bucket);
    boolean newer =
        claim.term() > entry.term || (claim.term() == entry.term && claim.owner() > entry.owner);
    if (newer) {
      setOwner(bucket, claim.term(), claim.owner());
    } else if (claim.term() != entry.term || claim.owner() != entry.owner || entry.owner == id) {
      return;
    }
    // The position of a bucket's new owner does not cover the events before the first one that it
    // received, which the previous owner must handle. After a hand-over, the previous owner thus
    // accepts positions only from the new owner, whose status shows where each stream began.
    boolean checksSuccessor = entry.succeededThis && clockMs - entry.sinceMs < SUCCESSION_MS;
    if (checksSuccessor && sender.id != entry.owner) {
      return;
    }
    for (int i = 0; i < sources.size(); i++) {
      Source source = sources.get(i);
      if (source != null && (!checksSuccessor || source.received >= sender.began(source) - 1)) {
        source.positions[bucket] = Math.max(source.positions[bucket], claim.positions().get(i));
      }
    }
    backlog.trim(
        bucket,
        task ->
            checksSuccessor
                && (sender.began(task.source) == 0
                    ? nowMs - task.receivedMs >= ORPHAN_MS
                    : task.sequence < sender.began(task.source)));
  }

  private void setOwner(int bucket, long term, long owner) {
    Ownership entry = table.get(bucket);
    entry.succeededThis = Backlog.contains(owned, bucket) && owner != id;
    entry.term = term;
    entry.owner = owner;
    entry.sinceMs = clockMs;
    owned = owner == id ? owned | 1L << bucket : owned & ~(1L << bucket);
  }

  private void passTo(int bucket, long owner) {
    setOwner(bucket, table.get(bucket).term + 1, owner);
    dueCounter = counter + 1;
  }

  /** Returns the other members that are not leaving, the oldest first. */
  private List<Member> staying() {
    return members.values().stream()
        .filter(member -> !member.leaving)
        .sorted(Comparator.comparingLong(Member::startedMs).thenComparingLong(Member::id))
        .toList();
  }

  private void rebalance() {
    // Leaving members count, because all members must agree on the one that takes over.
    if (members.values().stream()
        .allMatch(
            other ->
                startedMs < other.startedMs || (startedMs == other.startedMs && id < other.id))) {
      takeOver();
    }
    List<Member> others = staying();
    Member oldest = others.isEmpty() ? null : others.getFirst();
    releasing = 0;
    if (oldest == null || owned == 0) {
      return;
    }
    Map<Long, Member> byId = new HashMap<>();
    others.forEach(member -> byId.put(member.id, member));
    long[] targets =
        assign(
            Stream.concat(byId.keySet().stream(), leaving ? Stream.empty() : Stream.of(id))
                .toList());
    for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
      Member target = byId.get(targets[bucket]);
      if (target != null && Backlog.contains(owned, bucket)) {
        if (meets(bucket, target) && hasPendingEvents(bucket, target)) {
          release(bucket, target);
        } else if (leaving
            && (inputEnded || meets(bucket, oldest))
            && hasPendingEvents(bucket, oldest)) {
          release(bucket, oldest);
        }
      }
    }
  }

  /** Returns whether another member has received all events that wait in a bucket. */
  private boolean hasPendingEvents(int bucket, Member other) {
    return backlog.pending(bucket).stream()
        .allMatch(
            task -> other.began(task.source) != 0 && other.began(task.source) <= task.sequence);
  }

  /** Passes a bucket on, once none of its events is running. */
  private void release(int bucket, Member successor) {
    if (backlog.isBusy(bucket)) {
      releasing |= 1L << bucket;
    } else {
      missed += backlog.takeMissed(1L << bucket);
      backlog.advanceIfIdle(bucket);
      passTo(bucket, successor.id);
    }
  }

  /**
   * Returns whether this member has received each of its streams up to where another one begins.
   * That is not known yet for an active stream of which the other has nothing.
   */
  private boolean meets(int bucket, Member successor) {
    return backlog.sources().stream()
        .allMatch(
            source ->
                source.received == 0
                    || (successor.began(source) == 0
                        ? lastTickMs - source.activeMs >= ACTIVE_MS
                        : Math.max(source.received, source.positions[bucket])
                            >= successor.began(source) - 1));
  }

  private Set<Long> alive() {
    Set<Long> alive = new HashSet<>(List.of(id));
    members.values().forEach(member -> alive.add(member.id));
    return alive;
  }

  /** Takes the buckets that have no owner, or whose owner is silent. */
  private void takeOver() {
    boolean settled = clockMs >= settledMs && !expectsMember();
    Set<Long> alive = alive();
    Map<Source, Long> gaps = new HashMap<>();
    for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
      Ownership entry = table.get(bucket);
      if (entry.term == 0
          ? settled
          : !alive.contains(entry.owner) && clockMs - entry.sinceMs >= SILENCE_MS) {
        passTo(bucket, id);
        for (Source source : backlog.sources()) {
          if (source.positions[bucket] > 0) {
            gaps.merge(source, Math.max(0, source.began - 1 - source.positions[bucket]), Math::max);
          }
        }
      }
    }
    missed += gaps.values().stream().mapToLong(Long::longValue).sum();
  }

  /** Returns the intended owner of each bucket, by rendezvous hashing with equal loads. */
  static long[] assign(List<Long> ids) {
    long[] owners = new long[Backlog.BUCKETS];
    Map<Long, Integer> loads = new HashMap<>();
    int share = Backlog.BUCKETS / ids.size();
    int larger = Backlog.BUCKETS % ids.size();
    for (int i = 0; i < Backlog.BUCKETS; i++) {
      long salt = Backlog.mix(i + 1L);
      int limit = larger > 0 ? share + 1 : share;
      owners[i] =
          ids.stream()
              .filter(member -> loads.getOrDefault(member, 0) < limit)
              .max(Comparator.comparingLong(member -> Backlog.mix(member ^ salt)))
              .orElseThrow();
      larger -= loads.merge(owners[i], 1, Integer::sum) > share ? 1 : 0;
    }
    return owners;
  }
}
