package io.kaiku.services;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.CallLimits;
import io.kaiku.services.call.CallRequest;
import io.kaiku.services.call.Deadline;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.services.core.Backlog.Task;
import io.kaiku.services.core.GroupFilter;
import io.kaiku.services.core.GroupMember;
import io.kaiku.services.core.GroupNotice;
import io.kaiku.services.core.GroupStatus;
import io.kaiku.services.core.Offer;
import io.kaiku.services.core.Status;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadFactory;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs one {@link GroupMember}: it offers the group in the directory, and exchanges its status with
 * each other member in a call. Thread-safe.
 *
 * @param <E> the event type
 */
public final class QueueGroup<E> {
  private static final long EXCHANGE_TIMEOUT_MS = 2_000;

  private static final int MAX_LOOKUPS = 10;

  /** The most peers that are called, including those whose offers are stale. */
  private static final int MAX_PEERS = 4 * GroupMember.MAX_MEMBERS;

  private static final ThreadFactory THREADS = Thread.ofVirtual().name("kaiku-group").factory();

  private final Services services;
  private final PeerHandle peer;
  private final String protocol;
  private final GroupLog log;
  private final Predicate<PeerId> members;
  private final CallLimits limits;
  private final Runnable onWork;
  private final GroupMember<E> machine;
  private final Map<PeerId, Exchange> exchanges = new HashMap<>();
  private final CompletableFuture<Void> handedOver = new CompletableFuture<>();
  private final CompletableFuture<Void> left = new CompletableFuture<>();
  private Services.@Nullable Served served;
  private boolean lookedUp;

  /** The calls to one other member, of which one runs at a time. */
  private static final class Exchange {
    boolean running;
    long startedMs;

    /** The counter of the group status that was last sent to the remote member. */
    long counter;
  }

  /**
   * Creates a member that has not joined yet.
   *
   * @param compiler see {@link GroupMember#GroupMember}
   * @param members the peers that may be members; it must not block
   * @param onWork called when {@link #poll} or {@link #takeMissed} may have a result; it must not
   *     block
   */
  public QueueGroup(
      Services services,
      String topic,
      String group,
      GroupFilter filter,
      Function<List<String>, Predicate<String>> compiler,
      Predicate<PeerId> members,
      Runnable onWork) {
    this.services = services;
    this.peer = services.environment().peer();
    this.protocol = ServiceProtocols.group(topic, group);
    this.log =
        new GroupLog(peer.tools().log(), services.environment().counters(), topic, group, filter);
    this.members = members;
    this.limits = services.settings().limits().withMaxMessageBytes(GroupStatus.MAX_BYTES);
    this.onWork = onWork;
    this.machine =
        new GroupMember<>(
            peer.tools().random().nextLong(),
            filter,
            compiler,
            services.settings().maxBacklogBytes(),
            nowMs());
  }

  /** Joins the group. It fails like {@link Services#serve}. */
  public void join() {
    Services.Served started =
        services.serve(protocol, 0, members, this::answer, limits, this::handOver);
    synchronized (this) {
      served = started;
    }
    var unused =
        services
            .environment()
            .bootstrapped()
            .get()
            .thenCompose(done -> lookUp(MAX_LOOKUPS))
            .thenRun(this::onLookedUp);
    scheduleTick();
  }

  /** Records the next event of a stream. */
  public void add(Bytes stream, long sequence, String key, String subject, E event, int size) {
    boolean own;
    synchronized (this) {
      own = machine.add(stream, sequence, key, subject, event, size, nowMs());
    }
    if (own) {
      onWork.run();
    }
  }

  /** Starts the next event that this member has to handle, or returns null. */
  public synchronized @Nullable Task<E> poll() {
    return left.isDone() ? null : machine.poll();
  }

  /** Records that an event has been handled. */
  public void complete(Task<E> task) {
    boolean passedOn;
    synchronized (this) {
      passedOn = machine.complete(task);
    }
    if (passedOn) {
      advance();
    }
  }

  /** See {@link GroupMember#takeMissed}. */
  public synchronized long takeMissed() {
    return machine.takeMissed();
  }

  /** Returns the number of events that wait for this member. */
  public synchronized int waiting() {
    return machine.waiting();
  }

  /**
   * Begins to pass this member's work on while it still receives events. The future completes when
   * it needs no more.
   */
  public CompletionStage<Void> handOver() {
    synchronized (this) {
      if (lookedUp) {
        machine.onOffered(offered());
      }
      machine.leave(false);
    }
    advance();
    return handedOver;
  }

  /**
   * Passes this member's work on, after its subscription has ended. The future completes when that
   * is done, or the peer has stopped.
   */
  public CompletableFuture<Void> leave() {
    synchronized (this) {
      machine.leave(true);
      if (served == null) {
        left.complete(null); // It has not joined, or has left.
      }
    }
    advance();
    return left;
  }

  /** A lookup that times out must not make this member believe that it is the first. */
  private CompletionStage<Boolean> lookUp(int attempts) {
    return services
        .environment()
        .directory()
        .lookUp(peer, protocol)
        .thenCompose(
            answered ->
                answered || attempts == 1 || services.isStopping()
                    ? CompletableFuture.completedFuture(answered)
                    : lookUp(attempts - 1));
  }

  private synchronized void onLookedUp() {
    lookedUp = true;
  }

  private void scheduleTick() {
    var unused = peer.tools().alarms().in(GroupMember.TICK_MS, this::tick);
  }

  private void tick() {
    synchronized (this) {
      if (lookedUp) {
        machine.onOffered(offered());
      }
      machine.tick(nowMs());
    }
    advance();
    if (!left.isDone()) {
      scheduleTick();
    }
  }

  private Set<PeerId> offered() {
    return services.environment().directory().index().providersOf(protocol).stream()
        .map(Offer::peer)
        .filter(members)
        .limit(MAX_PEERS)
        .collect(Collectors.toSet());
  }

  /**
   * Starts the calls that are due, and ends the membership once every member knows that it has
   * left.
   */
  private void advance() {
    Services.Served ended = null;
    List<GroupNotice> notices;
    boolean needsNoEvents;
    synchronized (this) {
      notices = machine.takeNotices();
      needsNoEvents = machine.hasHandedOver();
      if (machine.hasLeft() || services.isStopped()) {
        ended = served;
        served = null;
      } else if (served != null) {
        Set<PeerId> alive = machine.peers();
        alive.addAll(offered());
        exchanges.keySet().retainAll(alive);
        alive.forEach(this::startIfDue);
      }
    }
    notices.forEach(log::report);
    if (needsNoEvents) {
      handedOver.complete(null);
    }
    if (ended != null) {
      var unused = ended.close();
      left.complete(null);
    }
    onWork.run();
  }

  private void startIfDue(PeerId other) {
    Exchange exchange = exchanges.computeIfAbsent(other, unused -> new Exchange());
    if (!exchange.running
        && (machine.isOutdated(exchange.counter)
            || nowMs() - exchange.startedMs >= GroupMember.STATUS_INTERVAL_MS)) {
      exchange.running = true;
      exchange.startedMs = nowMs();
      GroupStatus status = machine.status(other, nowMs());
      exchange.counter = status.counter();
      THREADS.newThread(() -> call(other, exchange, status)).start();
    }
  }

  private void call(PeerId other, Exchange exchange, GroupStatus status) {
    var request =
        new CallRequest(
            "",
            0,
            Map.of(),
            Map.of(),
            List.of(status.encode()),
            true,
            true,
            Deadline.inMs(EXCHANGE_TIMEOUT_MS),
            true,
            false,
            members,
            List.of(other));
    try {
      merge(other, services.client(protocol, limits).newCall(request).call());
      synchronized (this) {
        machine.onConfirmed(other, status.counter());
      }
    } catch (CallFailure failure) {
      if (failure.status().code() == Status.PERMISSION_DENIED) {
        log.refusedBy(other);
      }
    }
    synchronized (this) {
      exchange.running = false;
    }
    advance();
  }

  private void answer(ServerCall call) throws CallFailure {
    merge(call.caller(), Objects.requireNonNullElse(call.receive(), Bytes.EMPTY));
    GroupStatus status;
    synchronized (this) {
      status = machine.status(call.caller(), nowMs());
    }
    call.reply(status.encode());
    advance();
  }

  private void merge(PeerId from, Bytes encoded) throws CallFailure {
    try {
      GroupStatus status = GroupStatus.decode(encoded);
      synchronized (this) {
        machine.onStatus(from, status, nowMs());
      }
    } catch (MalformedException e) {
      throw new CallFailure(
          Status.of(Status.INTERNAL, "malformed group status: " + e.getMessage()));
    }
  }

  private long nowMs() {
    return peer.tools().clock().nowMs();
  }
}
