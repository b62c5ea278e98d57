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
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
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
 * <p>A bucket leaves its assigned member while that cannot handle its events: because its filter
 * rejects the next one, or because a stream does not reach it.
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

  /** How long an event waits for an owner that receives nothing of its stream. */
  private static final long STALL_MS = 3_000;

  /**
   * The same for an owner of release 1.0, whose buckets can only be taken with a risk of repeats.
   */
  private static final long SEIZE_MS = 10_000;

  /** How long a bucket stays away from a member whose filter has rejected one of its events. */
  private static final long HOLD_MS = 5_000;

  /** How long an owner with waiting events keeps a bucket that another member asks for. */
  private static final long TURN_MS = 1_000;

  private static final int MAX_ASSIGNMENTS = 16;

  private final long id;
  private final long startedMs;
  private final Backlog<E> backlog;
  private final List<Ownership> table = new ArrayList<>();
  private final GroupRoster roster;
  private final Predicate<String> subjects;

  /** A cache of the results of {@link #assign}. */
  private final Map<List<Long>, long[]> assignments = new HashMap<>();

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

  /** Whether each peer that offers the group had had time to send its filter at the last tick. */
  private boolean knowsAllFilters;

  /** The counter of the first status that has the last change made here. */
  private long dueCounter;

  /** The owner of one bucket; it has none in term 0. */
  private static final class Ownership {
    long term;
    long owner;
    long sinceMs;

    /** Whether this member was the previous owner. */
    boolean succeededThis;

    /** Whether events of other streams have overtaken a placeholder in this term. */
    boolean overtaken;

    /** The latest subject that this member accepts and another rejects, and how long it counts. */
    String disputedSubject = "";

    long disputedUntilMs;
  }

  /**
   * Creates a member without buckets.
   *
   * @param id a random number
   * @param compiler returns the test for the subjects that match any of some patterns, or for all
   *     if there are none; it must accept malformed patterns
   */
  public GroupMember(
      long id,
      GroupFilter filter,
      Function<List<String>, Predicate<String>> compiler,
      long maxBacklogBytes,
      long nowMs) {
    this.id = id;
    this.startedMs = nowMs;
    this.lastTickMs = nowMs;
    this.backlog = new Backlog<>(maxBacklogBytes);
    this.roster = new GroupRoster(filter, compiler);
    this.subjects = compiler.apply(filter.patterns());
    backlog.keepSpare(subject -> !knowsAllFilters || roster.anyRejects(subject));
    for (int i = 0; i < Backlog.BUCKETS; i++) {
      table.add(new Ownership());
    }
  }

  /** Records the next event of a stream. Returns whether this member has to handle it. */
  public boolean add(
      Bytes stream, long sequence, String key, String subject, E event, int size, long nowMs) {
    int bucket = Backlog.bucketOf(key, sequence);
    if (!subjects.test(subject)) {
      backlog.addPlaceholder(stream, sequence, bucket, subject, roster::anyWants, nowMs);
      return false;
    }
    if (roster.anyRejects(subject)) {
      table.get(bucket).disputedSubject = subject;
      table.get(bucket).disputedUntilMs = clockMs + HOLD_MS;
    }
    backlog.add(stream, sequence, bucket, subject, event, size, nowMs);
    return Backlog.contains(owned, bucket);
  }

  /** Starts the next event that this member has to handle, or returns null. */
  public @Nullable Task<E> poll() {
    return backlog.poll(owned & ~releasing);
  }

  /**
   * Records that an event from {@link #poll} has been handled. Returns whether its bucket has been
   * passed on, so that a status is due.
   */
  public boolean complete(Task<E> task) {
    backlog.complete(task);
    long before = owned;
    unblock(task.bucket);
    if (leaving && backlog.isDrained(owned)) {
      // A member that stops later takes over what is left, and needs the final positions.
      dueCounter = counter + 1;
    }
    return owned != before;
  }

  /** Sets the other peers that offer the group, after a lookup in the directory. */
  public void onOffered(Set<PeerId> peers) {
    settledMs = Math.min(settledMs, clockMs + SETTLE_MS);
    offeredSinceMs.keySet().retainAll(peers);
    peers.forEach(peer -> offeredSinceMs.putIfAbsent(peer, clockMs));
  }

  /** Returns the peers of the other members that are not silent. */
  public Set<PeerId> peers() {
    return roster.peers();
  }

  /** Returns what has been found out about the other members since the last call. */
  public List<GroupNotice> takeNotices() {
    return roster.takeNotices();
  }

  /** Returns the number of buckets that this member owns. */
  public int buckets() {
    return Long.bitCount(owned);
  }

  /** Returns the number of events that wait for this member. */
  public int waiting() {
    return backlog.count(owned) + (leaving ? (int) owed().count() : 0);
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
    RemoteMember member = roster.get(peer);
    if (member != null) {
      member.onConfirmed(sentCounter);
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
    if (roster.staying().isEmpty()) {
      return !expectsMember();
    }
    // A successor that leaves at the same moment reports that in its response.
    return owned == 0
        && roster.all().stream()
            .allMatch(member -> member.leaving || !isOutdated(member.confirmed));
  }

  /** Returns whether a peer has just offered the group, and has not sent a status yet. */
  private boolean expectsMember() {
    return offeredSinceMs.entrySet().stream()
        .anyMatch(
            offer -> roster.get(offer.getKey()) == null && clockMs - offer.getValue() < SILENCE_MS);
  }

  /**
   * Begins to pass on all buckets.
   *
   * @param noMoreEvents whether the subscription has ended. Until then, a bucket is passed on only
   *     once this member has received all that its successor has not.
   */
  public void leave(boolean noMoreEvents) {
    if (!leaving) {
      backlog.sources().forEach(source -> source.cutoff = source.received);
    }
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
        && roster.all().stream()
            .allMatch(
                member ->
                    (member.leaving && !owners.contains(member.id) && member.delegated.isEmpty())
                        || !isOutdated(member.confirmed))
        && owed().findAny().isEmpty();
  }

  /** Returns the events in the buckets of others that would be lost if this member stopped now. */
  private Stream<Task<E>> owed() {
    List<RemoteMember> staying = roster.staying();
    return roster.all().stream()
        .filter(owner -> owner.filter != null)
        .flatMap(
            owner ->
                waitingAt(owner)
                    .filter(
                        task ->
                            roster.anyRejects(task.subject)
                                || owner.received(task.source) < task.sequence))
        .filter(task -> staying.stream().noneMatch(member -> member.canHandle(task)));
  }

  /** Returns the events in the buckets of another member that this one would handle. */
  private Stream<Task<E>> waitingAt(RemoteMember owner) {
    return IntStream.range(0, Backlog.BUCKETS)
        .filter(bucket -> table.get(bucket).owner == owner.id)
        .boxed()
        .flatMap(bucket -> backlog.pending(bucket).stream())
        .filter(this::wants);
  }

  /**
   * Returns whether this member's filter accepts an event, and it came before the member began to
   * leave.
   */
  private boolean wants(Task<E> task) {
    return !task.isPlaceholder() && (!leaving || task.sequence <= task.source.cutoff);
  }

  /** Detects silent members, and takes or passes on buckets. */
  public void tick(long nowMs) {
    clockMs += Math.min(nowMs - lastTickMs, 5 * TICK_MS);
    lastTickMs = nowMs;
    for (RemoteMember member : List.copyOf(roster.all())) {
      if (clockMs - member.lastStatusMs >= SILENCE_MS) {
        remove(member);
      }
    }
    knowsAllFilters = isSettled();
    backlog.releaseSpare(
        knowsAllFilters && !roster.filtersDiffer() ? nowMs : nowMs - 2 * SkippedEvents.TTL_MS);
    backlog.expire(owned, nowMs);
    rebalance();
  }

  private void remove(RemoteMember member) {
    roster.remove(member);
    if (!member.leaving) {
      roster.notice(GroupNotice.Kind.SILENT, member.peer);
    }
    missed += member.delegated.size();
    for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
      for (Task<E> task : backlog.pending(bucket)) {
        task.abandoned |= task.isPlaceholder() && member.wants(task);
      }
    }
  }

  /** Returns the status to send to a peer. */
  public GroupStatus status(PeerId to, long nowMs) {
    RemoteMember recipient = roster.get(to);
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
                    new StreamInfo(
                        source.id,
                        Math.max(0, nowMs - source.activeMs),
                        source.began,
                        source.received,
                        source.cutoff))
            .toList(),
        rows.entrySet().stream()
            .map(
                row ->
                    new Claim(
                        row.getValue(),
                        row.getKey().term(),
                        row.getKey().owner(),
                        row.getKey().positions()))
            .toList(),
        roster.filterFor(recipient),
        recipient == null ? 0 : stalledBuckets(recipient, task -> true),
        recipient == null ? List.of() : List.copyOf(recipient.delegated.keySet()));
  }

  /** Merges the status of another member. */
  public void onStatus(PeerId from, GroupStatus status, long nowMs) {
    RemoteMember known = roster.get(from);
    if (known == null && roster.all().size() >= MAX_MEMBERS - 1) {
      roster.notice(GroupNotice.Kind.FULL, from);
      return;
    }
    if (known != null && known.id != status.member()) {
      remove(known);
    } else if (known != null && known.counter >= status.counter()) {
      return;
    }
    RemoteMember sender = roster.update(from, status, nowMs);
    sender.lastStatusMs = clockMs;
    List<@Nullable Source> sources = new ArrayList<>();
    for (StreamInfo stream : status.streams()) {
      // Ignore a stream that is about to expire, or the members would renew it for each other.
      boolean current = stream.idleMs() < Backlog.STREAM_TTL_MS - SUCCESSION_MS;
      Source source = current ? backlog.reported(stream.id(), nowMs - stream.idleMs()) : null;
      if (source != null && stream.began() > 0) {
        source.firstReported = Math.min(source.firstReported, stream.began());
        source.lastReported =
            Math.max(source.lastReported, Math.max(stream.began(), stream.received()));
      }
      sources.add(source);
    }
    long merged = 0;
    for (Claim claim : status.claims()) {
      for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
        if (Backlog.contains(claim.buckets() & ~merged, bucket)) {
          merge(bucket, claim, sources, sender, nowMs);
        }
      }
      merged |= claim.buckets();
    }
    backlog.adopt(sender.newDelegations(status));
    if (roster.filtersDiffer()) {
      reviewSkipped();
    }
    checkStall(sender, nowMs);
    rebalance();
  }

  /**
   * Queues the skipped events that a member now wants, or delegates them if their turn has passed.
   */
  private void reviewSkipped() {
    for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
      SkippedEvents<E> skipped = backlog.skipped(bucket);
      skipped.onPassedLocally();
      backlog.restore(bucket, roster::anyWants);
      for (Task<E> task :
          skipped.takePassed(each -> roster.anyWants(each) && !roster.handlersOf(each).isEmpty())) {
        RemoteMember handler = roster.handlersOf(task).getFirst();
        if (handler.delegated.size() < GroupStatus.MAX_DELEGATED) {
          dueCounter = counter + 1;
          handler.delegated.put(task.id(), dueCounter);
        } else {
          missed++;
        }
      }
    }
  }

  /**
   * Checks whether an owner lacks events that wait in its buckets. The next status then asks for
   * these buckets. Release 1.0 ignores that request, so the oldest member that has the events takes
   * them.
   */
  private void checkStall(RemoteMember owner, long nowMs) {
    boolean before = owner.isStalled();
    long timeoutMs = owner.filter == null ? SEIZE_MS : STALL_MS;
    waitingAt(owner).forEach(task -> owner.checkStall(task, timeoutMs, nowMs));
    if (!before && owner.isStalled() && !owner.leaving) {
      roster.notice(GroupNotice.Kind.STALLED, owner.peer);
    }
    if (owner.filter == null) {
      long seized =
          stalledBuckets(
              owner,
              task ->
                  roster.all().stream()
                      .noneMatch(
                          other -> other.isOlderThan(startedMs, id) && other.canHandle(task)));
      for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
        if (Backlog.contains(seized, bucket)) {
          passTo(bucket, id);
        }
      }
    }
  }

  /** Returns the buckets of a stalled owner in which some events wait that it lacks. */
  private long stalledBuckets(RemoteMember owner, Predicate<Task<E>> selected) {
    if (!owner.isStalled()) {
      return 0;
    }
    return waitingAt(owner)
        .filter(owner::isStalledBefore)
        .filter(selected)
        .mapToLong(task -> 1L << task.bucket)
        .reduce(0, (first, second) -> first | second);
  }

  private void merge(
      int bucket, Claim claim, List<@Nullable Source> sources, RemoteMember sender, long nowMs) {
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
    backlog.skipped(bucket).onPassedLocally();
    for (int i = 0; i < sources.size(); i++) {
      Source source = sources.get(i);
      if (source != null && (!checksSuccessor || source.received >= sender.began(source) - 1)) {
        source.positions[bucket] = Math.max(source.positions[bucket], claim.positions().get(i));
        source.lastReported = Math.max(source.lastReported, source.positions[bucket]);
      }
    }
    backlog.skipped(bucket).onPassedRemotely();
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
    entry.overtaken = false;
    owned = owner == id ? owned | 1L << bucket : owned & ~(1L << bucket);
  }

  private void passTo(int bucket, long owner) {
    setOwner(bucket, table.get(bucket).term + 1, owner);
    dueCounter = counter + 1;
  }

  private void rebalance() {
    // Leaving members count, because all members must agree on the one that takes over.
    if (roster.all().stream().noneMatch(other -> other.isOlderThan(startedMs, id))) {
      takeOver();
    }
    releasing = 0;
    if (owned == 0) {
      return;
    }
    List<RemoteMember> others = roster.staying();
    IntFunction<@Nullable RemoteMember> targets = assignment(others, !leaving);
    for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
      unblock(bucket);
      RemoteMember successor =
          Backlog.contains(owned, bucket)
              ? successorOf(bucket, targets.apply(bucket), others)
              : null;
      if (successor != null) {
        release(bucket, successor);
      }
    }
  }

  /** Returns the member to which an own bucket should go now, or null. */
  private @Nullable RemoteMember successorOf(
      int bucket, @Nullable RemoteMember assigned, List<RemoteMember> staying) {
    Ownership entry = table.get(bucket);
    for (RemoteMember other : roster.all()) {
      if (Backlog.contains(other.requested, bucket)
          && (backlog.pending(bucket).isEmpty() || clockMs - entry.sinceMs >= TURN_MS)) {
        return other;
      }
    }
    RemoteMember target = assigned;
    Predicate<RemoteMember> accepts = other -> other.subjects.test(entry.disputedSubject);
    if (target != null && clockMs < entry.disputedUntilMs && !accepts.test(target)) {
      target = assignment(staying.stream().filter(accepts).toList(), !leaving).apply(bucket);
    }
    if (target != null
        && !target.isStalled()
        && meets(bucket, target)
        && canContinue(bucket, target)) {
      return target;
    }
    if (!leaving) {
      return null;
    }
    return staying.stream()
        .filter(other -> (inputEnded || meets(bucket, other)) && canContinue(bucket, other))
        .findFirst()
        .orElse(null);
  }

  /** Shares the buckets among some members. The result is null for those that no other one gets. */
  private IntFunction<@Nullable RemoteMember> assignment(
      List<RemoteMember> others, boolean withThis) {
    if (others.isEmpty()) {
      return bucket -> null;
    }
    Map<Long, RemoteMember> byId = new HashMap<>();
    others.forEach(other -> byId.put(other.id, other));
    Set<Long> ids = new TreeSet<>(byId.keySet());
    if (withThis) {
      ids.add(id);
    }
    if (assignments.size() >= MAX_ASSIGNMENTS) {
      assignments.clear();
    }
    long[] owners = assignments.computeIfAbsent(List.copyOf(ids), GroupMember::assign);
    return bucket -> byId.get(owners[bucket]);
  }

  /**
   * Passes an own bucket on if its next event is one that only other members handle. It skips the
   * event if none of them receives it in time.
   */
  private void unblock(int bucket) {
    while (Backlog.contains(owned, bucket)) {
      Task<E> next = backlog.blocker(bucket);
      if (next == null) {
        return;
      }
      if (!table.get(bucket).overtaken) {
        // Members interleave the streams differently, so each could otherwise wait for the other.
        table.get(bucket).overtaken = true;
        backlog.retainUnblocked(bucket);
        continue;
      }
      boolean overdue = lastTickMs - next.receivedMs >= ORPHAN_MS;
      RemoteMember handler = assignment(roster.handlersOf(next), false).apply(bucket);
      if (handler != null) {
        if (overdue || inputEnded || meets(bucket, handler)) {
          // The events that the successor lacks start their streams, so they can run first.
          backlog.trim(bucket, task -> !handler.beganBy(task));
          release(bucket, handler);
        }
        return;
      }
      if (!overdue && roster.anyWants(next)) {
        return;
      }
      next.abandoned |=
          roster.all().stream()
              .anyMatch(other -> other.wants(next) && other.knownSinceMs < next.receivedMs);
      backlog.skipBlocker(bucket);
    }
  }

  /**
   * Returns whether another member receives all events that wait in a bucket, and accepts those
   * that this one wants.
   */
  private boolean canContinue(int bucket, RemoteMember other) {
    for (Task<E> task : backlog.pending(bucket)) {
      boolean rejects = roster.anyRejects(task.subject) && !other.subjects.test(task.subject);
      if (!other.beganBy(task) || (wants(task) && (rejects || other.isStalledBefore(task)))) {
        return false;
      }
    }
    return true;
  }

  /** Passes a bucket on, once none of its events is running. */
  private void release(int bucket, RemoteMember successor) {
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
  private boolean meets(int bucket, RemoteMember successor) {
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
    roster.all().forEach(member -> alive.add(member.id));
    return alive;
  }

  private boolean isSettled() {
    return clockMs >= settledMs && !expectsMember();
  }

  /** Takes the buckets that have no owner, or whose owner is silent. */
  private void takeOver() {
    boolean settled = isSettled();
    Set<Long> alive = alive();
    Map<Source, Long> gaps = new HashMap<>();
    for (int bucket = 0; bucket < Backlog.BUCKETS; bucket++) {
      Ownership entry = table.get(bucket);
      if (entry.term == 0
          ? settled
          : !alive.contains(entry.owner) && clockMs - entry.sinceMs >= SILENCE_MS) {
        if (entry.term > 0) {
          for (Source source : backlog.sources()) {
            gaps.merge(source, giveUpGap(source, bucket), Math::max);
          }
        }
        passTo(bucket, id);
      }
    }
    missed += gaps.values().stream().mapToLong(Long::longValue).sum();
  }

  /**
   * Returns at most how many events of a stream a failed owner has left in a bucket that this
   * member has not received.
   */
  private long giveUpGap(Source source, int bucket) {
    long handled =
        source.positions[bucket] > 0 ? source.positions[bucket] : source.firstReported - 1;
    long last = source.began == 0 ? source.lastReported : source.began - 1;
    if (last > handled && roster.all().stream().allMatch(other -> other.began(source) == 0)) {
      // No member has these events, and the next takeover must not report them again.
      source.positions[bucket] = last;
    }
    return Math.max(0, last - handled);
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
