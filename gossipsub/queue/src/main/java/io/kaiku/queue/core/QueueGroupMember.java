package io.kaiku.queue.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.queue.core.QueueGroupEvent.Signal;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The state machine of one member of a queue group. The group has no coordinator. Not thread-safe.
 *
 * <p>Every member receives all events, and each of the 64 buckets has one owner that handles its
 * events. The members exchange their whole table of owners and positions in requests and responses,
 * and the higher term wins. {@link Rebalancer} moves the buckets.
 *
 * <p>Events need no step of the machine: they enter through {@link #add}, and the handler takes
 * them from the {@link #queue}.
 *
 * @param <E> the event type
 */
public final class QueueGroupMember<E>
    implements Machine<
        QueueGroupMember.Command, QueueGroupStatus, QueueGroupMember.Tick, QueueGroupEvent> {
  /** The most members. Those beyond the number of buckets stand by. */
  public static final int MAX_MEMBERS = 256;

  private static final long TICK_MS = 100;
  private static final int MAX_LOOKUPS = 10;

  private final LocalMember self;
  private final QueueGroupRoster roster;
  private final OwnerTable table;
  private final QueueGroupDispatcher<E> dispatcher;
  private final MemberBacklog<E> backlog;
  private final Rebalancer<E> rebalancer;
  private final StatusWriter<E> writer;
  private final StatusMerger<E> merger;
  private final StatusExchanges exchanges;
  private final Departure<E> departure;
  private final Predicate<String> subjects;
  private final Supplier<Set<PeerId>> offers;
  private final Set<Signal> reached = EnumSet.noneOf(Signal.class);

  private int lookups;
  private boolean lookedUp;

  /** Whether each peer that offers the group had had time to send its filter at the last tick. */
  private boolean knowsAllFilters;

  /** An instruction or a report of the local peer. */
  public enum Command {
    START,
    LOOKUP_ANSWERED,
    LOOKUP_TIMED_OUT,
    /** The queue has asked for a step. */
    WAKE_UP,
    /** Begins to pass the share on while events still arrive. */
    HAND_OVER,
    /** Passes the share on, after the last event has arrived. */
    LEAVE
  }

  /** The only timer. */
  public record Tick() {}

  /**
   * The events of a member's own share.
   *
   * @param delivered those for which its handler has been called
   * @param waiting those that are queued for their first call
   */
  public record ShareCounts(long delivered, long missed, int waiting, long waitingBytes) {}

  /**
   * Creates a member without buckets.
   *
   * @param id a random number
   * @param offers returns the other peers that offer the group in the local directory
   */
  public QueueGroupMember(
      long id, QueueGroupOptions options, Supplier<Set<PeerId>> offers, long nowMs) {
    this.self = new LocalMember(id, nowMs);
    this.roster = new QueueGroupRoster(options.filter(), options.compiler());
    this.table = new OwnerTable(self);
    this.dispatcher = new QueueGroupDispatcher<>(self, table, options);
    this.backlog = dispatcher.backlog;
    this.rebalancer = new Rebalancer<>(self, roster, table, dispatcher);
    this.writer = new StatusWriter<>(self, roster, table, backlog);
    this.merger = new StatusMerger<>(self, roster, table, backlog);
    this.exchanges = new StatusExchanges(self);
    this.departure = new Departure<>(self, roster, table, dispatcher);
    this.subjects = options.compiler().apply(options.filter().patterns());
    this.offers = offers;
    backlog.keepSpare(subject -> !knowsAllFilters || roster.anyRejects(subject));
  }

  /** Returns the queue from which the handler takes this member's events. */
  public KeyedQueue<QueueGroupJob<E>> queue() {
    return dispatcher.queue;
  }

  /**
   * Records the next event of a stream. Returns false if the member has overflowed, and must leave.
   */
  public boolean add(
      Bytes stream, long sequence, String key, String subject, E event, int size, long nowMs) {
    QueueGroupStream source = backlog.streams.sourceOf(stream, nowMs);
    if (!subjects.test(subject)) {
      var placeholder = new QueueGroupJob<E>(source, sequence, key, subject, null, 0, nowMs);
      return dispatcher.add(placeholder, roster.anyWants(placeholder), nowMs);
    }
    var job = new QueueGroupJob<>(source, sequence, key, subject, event, size, nowMs);
    if (roster.anyRejects(subject)) {
      rebalancer.onDisputed(job.bucket(), subject);
    }
    return dispatcher.add(job, true, nowMs);
  }

  /** Notifies the application of events that the subscription has missed, and has counted. */
  public void addGap(long count, long nowMs) {
    dispatcher.reportGap(count, nowMs);
  }

  /**
   * Continues the counts of a member whose actor has failed, and reports the events that it had
   * queued as missed.
   */
  public void succeed(QueueGroupMember<E> failed, long nowMs) {
    dispatcher.succeed(failed.dispatcher, nowMs);
  }

  /** Applies the consumer's buffer to the events that arrive from now on. */
  public void limitShare(ShareLimit limit) {
    dispatcher.buffer.setLimit(limit);
  }

  public ShareCounts counts() {
    return dispatcher.counts();
  }

  /** Returns the number of events that this member has yet to finish. */
  int unfinished() {
    return departure.unfinished();
  }

  /**
   * Counts the waiting events as missed, because the member ends without a hand-over. Returns their
   * number, or 0 if it had ended.
   */
  public int abandon() {
    if (!reached.add(Signal.LEFT)) {
      return 0;
    }
    int count = Math.max(0, unfinished() - queue().running());
    dispatcher.abandon();
    return count;
  }

  /** Returns the number of buckets that this member owns. */
  int buckets() {
    return Long.bitCount(table.owned());
  }

  @Override
  public void handle(
      In<Command, QueueGroupStatus, Tick> in,
      long nowMs,
      Outbox<QueueGroupStatus, Tick, QueueGroupEvent> out) {
    if (reached.contains(Signal.LEFT)) {
      return;
    }
    switch (in) {
      case In.Do(Command command) -> onCommand(command, nowMs, out);
      case In.Fired(Tick tick) -> {
        onTick(nowMs, out);
        out.after(TICK_MS, tick);
      }
      case In.Asked(PeerId from, long exchange, QueueGroupStatus status) ->
          merger.onStatus(from, status, nowMs);
      case In.Answered(long counter, QueueGroupStatus status) -> onResponse(counter, status, nowMs);
      case In.Failed(long counter, var reason) -> exchanges.end(counter);
      default -> throw in.unexpected();
    }
    Set<PeerId> offering = offers.get();
    if (lookedUp) {
      roster.onOffered(offering, self.clockMs);
    }
    if (self.standsBy != roster.prefersOtherType(self)) {
      self.standsBy = !self.standsBy;
      self.announce();
    }
    rebalancer.rebalance(nowMs);
    departure.endRetries(nowMs);
    if (in instanceof In.Asked(PeerId from, long exchange, var request)) {
      out.reply(exchange, status(from, nowMs));
    }
    report(out);
    if (!reached.contains(Signal.LEFT)) {
      sendStatus(offering, nowMs, out);
    }
  }

  private void onCommand(
      Command command, long nowMs, Outbox<QueueGroupStatus, Tick, QueueGroupEvent> out) {
    switch (command) {
      case START -> {
        out.emit(Signal.LOOK_UP);
        out.after(TICK_MS, new Tick());
      }
      case LOOKUP_ANSWERED -> lookedUp = true;
      case LOOKUP_TIMED_OUT -> {
        // A single timeout must not make this member believe that it is the first.
        lookedUp = ++lookups == MAX_LOOKUPS || self.leaving;
        if (!lookedUp) {
          out.emit(Signal.LOOK_UP);
        }
      }
      case WAKE_UP -> {}
      case HAND_OVER -> departure.begin(false, nowMs);
      case LEAVE -> departure.begin(true, nowMs);
    }
  }

  private void onTick(long nowMs, Outbox<QueueGroupStatus, Tick, QueueGroupEvent> out) {
    self.clockMs += Math.min(nowMs - self.tickMs, 5 * TICK_MS);
    self.tickMs = nowMs;
    merger.removeSilent();
    knowsAllFilters = roster.isSettled(self.clockMs);
    backlog.releaseSpare(
        knowsAllFilters && !roster.filtersDiffer() ? nowMs : nowMs - 2 * SkippedEvents.TTL_MS);
    backlog.expire(nowMs);
    if (self.stuck != queue().isStuck(nowMs)) {
      self.stuck = !self.stuck;
      self.announce();
      if (self.stuck) {
        out.emit(Signal.STUCK);
      }
    }
  }

  private void onResponse(long counter, QueueGroupStatus status, long nowMs) {
    PeerId from = exchanges.end(counter);
    merger.onStatus(from, status, nowMs);
    RemoteMember member = roster.get(from);
    if (member != null) {
      member.onConfirmed(counter);
    }
  }

  private void report(Outbox<QueueGroupStatus, Tick, QueueGroupEvent> out) {
    roster.takeNotices().forEach(out::emit);
    dispatcher.takeLosses(out::emit);
    emitOnce(Signal.READY, table.isComplete(), out);
    emitOnce(Signal.HANDED_OVER, departure.hasHandedOver(), out);
    emitOnce(Signal.LEFT, departure.hasLeft(), out);
  }

  private void emitOnce(
      Signal signal, boolean holds, Outbox<QueueGroupStatus, Tick, QueueGroupEvent> out) {
    if (holds && reached.add(signal)) {
      out.emit(signal);
    }
  }

  private void sendStatus(
      Set<PeerId> offering, long nowMs, Outbox<QueueGroupStatus, Tick, QueueGroupEvent> out) {
    Set<PeerId> peers = roster.peers();
    peers.addAll(offering);
    for (PeerId peer : exchanges.due(peers, nowMs)) {
      QueueGroupStatus status = status(peer, nowMs);
      exchanges.onSent(peer, status.counter(), nowMs);
      out.ask(peer, status.counter(), status);
    }
  }

  QueueGroupStatus status(PeerId to, long nowMs) {
    return writer.statusFor(to, nowMs);
  }
}
