package io.kaiku.queue.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.queue.Outcome;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.kernel.queue.Task;
import io.kaiku.queue.core.QueueGroupEvent.Signal;
import io.kaiku.queue.core.QueueGroupMember.Command;
import io.kaiku.queue.core.QueueGroupMember.Tick;
import io.kaiku.simkit.QueueGroupHistoryChecker;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The members of one group in steps of 10 ms, with delayed events, statuses and handlers. */
final class QueueGroupSimulation {
  static final long STEP_MS = 10;

  private static final long CALL_TIMEOUT_MS = 2_000;

  final QueueGroupHistoryChecker checker = new QueueGroupHistoryChecker();
  final List<Node> nodes = new ArrayList<>();
  final RandomGenerator random;
  int eventsPerStep = 3;
  int minHandlerMs;
  int maxHandlerMs = 10;
  long backlogBytes = 64 << 20;
  QueuePolicy policy = new QueuePolicy(8, 1, 0);
  ShareLimit limit = ShareLimit.NONE;
  int keys = 200;

  /** Whether an attempt to handle an event fails. */
  Predicate<Event> fails = event -> false;

  /** The subjects of the published events, of which each gets a random one. */
  List<String> subjects = List.of("placed");

  /** Whether two members can exchange their status. */
  BiPredicate<Node, Node> connected = (first, second) -> true;

  private final PriorityQueue<Timed> agenda =
      new PriorityQueue<>(Comparator.comparingLong(Timed::atMs).thenComparingLong(Timed::order));
  private final long[] published = new long[3];
  private long nowMs = 1_000_000;
  private long order;

  private record Timed(long atMs, long order, Runnable action) {}

  record Event(int publisher, long number, String key, String subject) {}

  final class Node {
    final PeerId peer = SimPeer.numbered(nodes.size());
    final QueueGroupMember<Event> member;
    final List<QueueGroupNotice.Kind> notices = new ArrayList<>();
    final Predicate<String> filter;
    boolean running = true;
    boolean receiving = true;
    boolean staying = true;
    boolean frozen;
    boolean overflowed;
    long handled;
    long missed;

    /** Whether the calls of its handler do not return. */
    boolean hangs;

    /** The delay of events on their way to this member. */
    int lagMs = 5;

    /** The publishers whose events do not reach this member. */
    Set<Integer> cutOffFrom = Set.of();

    /** When it learns which peers offer the group. */
    private long lookedUpMs;

    private final long[] arrivalMs = new long[published.length];
    private final Deque<Runnable> inbox = new ArrayDeque<>();
    private final Map<Long, Consumer<QueueGroupStatus>> callers = new HashMap<>();
    private final List<Task<QueueGroupJob<Event>>> hanging = new ArrayList<>();

    Node(String... patterns) {
      filter = filterOf(List.of(patterns));
      member = new QueueGroupMember<>(random.nextLong(), options(patterns), this::offers, nowMs);
      member.limitShare(limit);
      after(0, this, () -> command(Command.START));
    }

    private Set<PeerId> offers() {
      return nodes.stream()
          .filter(other -> !other.equals(this) && other.running)
          .map(other -> other.peer)
          .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    /** Lets the hanging calls fail. */
    void recover() {
      while (!hanging.isEmpty()) {
        recoverOneCall();
      }
    }

    /** Lets the oldest hanging call fail, and new calls return. */
    void recoverOneCall() {
      hangs = false;
      end(hanging.removeFirst(), new Outcome.Failed("interrupted"));
    }

    void delayLookup(long delayMs) {
      lookedUpMs = nowMs + delayMs;
    }

    /** Leaves as a stopping peer does, which keeps its subscription at first. */
    void leave() {
      staying = false;
      command(Command.HAND_OVER);
    }

    /** Ends the input before the hand-over, as a failed subscription does. */
    void closeSubscription() {
      staying = false;
      receiving = false;
      command(Command.LEAVE);
    }

    private void perform(Runnable action) {
      inbox.add(action);
      while (running && !frozen && !inbox.isEmpty()) {
        inbox.remove().run();
      }
    }

    private void step() {
      perform(
          () -> {
            member.queue().expire(nowMs);
            work();
          });
    }

    private void command(Command command) {
      handle(new In.Do<>(command));
    }

    private void handle(In<Command, QueueGroupStatus, Tick> in) {
      var out = new Outbox<QueueGroupStatus, Tick, QueueGroupEvent>();
      member.handle(in, nowMs, out);
      out.drain(
          effect -> {
            switch (effect) {
              case Out.After(long delayMs, Tick tick) ->
                  after(delayMs, this, () -> handle(new In.Fired<>(tick)));
              case Out.Ask(PeerId to, long exchange, QueueGroupStatus status) ->
                  call(
                      nodes.stream().filter(node -> node.peer.equals(to)).findAny().orElseThrow(),
                      exchange,
                      status);
              case Out.Reply(long exchange, QueueGroupStatus status) ->
                  Objects.requireNonNull(callers.remove(exchange)).accept(status);
              case Out.Emit(QueueGroupEvent event) -> onEvent(event);
              default -> throw new AssertionError(effect);
            }
          });
      work();
    }

    private void onEvent(QueueGroupEvent event) {
      switch (event) {
        case QueueGroupNotice notice -> notices.add(notice.kind());
        case Signal.LOOK_UP ->
            after(Math.max(0, lookedUpMs - nowMs), this, () -> command(Command.LOOKUP_ANSWERED));
        case Signal.HANDED_OVER -> after(0, this, this::closeSubscription);
        case Signal.LEFT -> running = false;
        default -> {}
      }
    }

    private void call(Node to, long exchange, QueueGroupStatus status) {
      var ended = new AtomicBoolean();
      Consumer<In<Command, QueueGroupStatus, Tick>> end =
          result -> {
            if (!ended.getAndSet(true)) {
              handle(result);
            }
          };
      after(
          connected.test(this, to) ? CALL_TIMEOUT_MS : STEP_MS,
          this,
          () ->
              end.accept(new In.Failed<>(exchange, new Reason(ErrorCode.NO_ERROR, "no response"))));
      send(
          this,
          to,
          status,
          request -> {
            long id = ++order;
            to.callers.put(
                id,
                reply ->
                    send(
                        to,
                        this,
                        reply,
                        response -> end.accept(new In.Answered<>(exchange, response))));
            to.handle(new In.Asked<>(peer, id, request));
          });
    }

    private void receive(Event event) {
      if (receiving && !cutOffFrom.contains(event.publisher)) {
        overflowed =
            !member.add(
                Bytes.utf8("p" + event.publisher),
                event.number,
                event.key,
                event.subject,
                event,
                100,
                nowMs);
        if (overflowed) {
          closeSubscription();
        }
        work();
      }
    }

    /** Stands in for the threads of the handler. */
    private void work() {
      while (running) {
        Task<QueueGroupJob<Event>> task = member.queue().poll(nowMs);
        if (task == null) {
          break;
        }
        if (hangs) {
          hanging.add(task);
        } else {
          after(
              task.jobs().getFirst().isNotice()
                  ? 0
                  : minHandlerMs + random.nextInt(maxHandlerMs - minHandlerMs),
              this,
              () -> end(task, run(task.jobs())));
        }
      }
      if (member.queue().progress().takeWakeUp()) {
        after(STEP_MS, this, () -> command(Command.WAKE_UP));
      }
    }

    private Outcome run(List<QueueGroupJob<Event>> jobs) {
      if (jobs.getFirst().isNotice()) {
        missed += jobs.getFirst().missed();
      } else if (jobs.stream().map(QueueGroupJob::event).anyMatch(fails)) {
        return new Outcome.Failed("planted");
      } else {
        jobs.stream()
            .map(QueueGroupJob::event)
            .forEach(event -> checker.handled("p" + event.publisher, event.number, event.key));
        handled += jobs.size();
      }
      return Outcome.SUCCEEDED;
    }

    private void end(Task<QueueGroupJob<Event>> task, Outcome outcome) {
      member.queue().settle(task, outcome, nowMs);
      member.queue().onReturned(task);
      work();
    }
  }

  QueueGroupSimulation(long seed) {
    this.random = new SplittableRandom(seed);
  }

  /** Matches subjects literally. */
  static Predicate<String> filterOf(List<String> patterns) {
    return subject -> patterns.isEmpty() || patterns.contains(subject);
  }

  QueueGroupOptions options(String... patterns) {
    return new QueueGroupOptions(
        QueueGroupFilter.of(List.of(patterns), ""),
        QueueGroupSimulation::filterOf,
        policy,
        backlogBytes);
  }

  Node join(String... patterns) {
    var node = new Node(patterns);
    nodes.add(node);
    return node;
  }

  QueueGroupSimulation run(long durationMs) {
    for (long endMs = nowMs + durationMs; nowMs < endMs; ) {
      nowMs += STEP_MS;
      while (!agenda.isEmpty() && agenda.element().atMs <= nowMs) {
        agenda.remove().action.run();
      }
      IntStream.range(0, eventsPerStep).forEach(i -> publish());
      nodes.stream().filter(node -> node.running && !node.frozen).forEach(Node::step);
    }
    return this;
  }

  /** Runs until a condition holds, and returns how long that took. */
  long runUntil(BooleanSupplier condition) {
    long startMs = nowMs;
    while (!condition.getAsBoolean()) {
      assertThat(nowMs - startMs).as("time waited").isLessThan(120_000);
      run(STEP_MS);
    }
    return nowMs - startMs;
  }

  /** Stops publishing, and lets the group finish. */
  QueueGroupHistoryChecker.Verdict finish() {
    eventsPerStep = 0;
    run(8_000).runUntil(this::isIdle);
    return checker.verdict();
  }

  /** Returns whether no member has work, and no bucket is on its way to another member. */
  private boolean isIdle() {
    List<Node> running = nodes.stream().filter(node -> node.running).toList();
    return running.isEmpty()
        || (running.stream().allMatch(node -> node.member.unfinished() == 0)
            && running.stream().mapToInt(node -> node.member.buckets()).sum() == Buckets.COUNT);
  }

  private void publish() {
    int publisher = random.nextInt(published.length);
    var event =
        new Event(
            publisher,
            ++published[publisher],
            random.nextInt(10) == 0 ? "" : "k" + random.nextInt(keys),
            subjects.get(subjects.size() == 1 ? 0 : random.nextInt(subjects.size())));
    checker.published("p" + publisher, event.number);
    for (Node node : nodes) {
      node.arrivalMs[publisher] =
          Math.max(node.arrivalMs[publisher], nowMs + node.lagMs + random.nextInt(20));
      after(node.arrivalMs[publisher] - nowMs, node, () -> node.receive(event));
    }
  }

  private void send(
      Node from, Node to, QueueGroupStatus status, Consumer<QueueGroupStatus> recipient) {
    if (connected.test(from, to) && to.running) {
      after(random.nextInt(60), to, () -> recipient.accept(decode(status.encode())));
    }
  }

  private void after(long delayMs, Node node, Runnable action) {
    agenda.add(new Timed(nowMs + delayMs, ++order, () -> node.perform(action)));
  }

  /** Lets time pass in which nothing happens. */
  QueueGroupSimulation skip(long durationMs) {
    nowMs += durationMs;
    return this;
  }

  private static QueueGroupStatus decode(Bytes encoded) {
    try {
      return QueueGroupStatus.decode(encoded);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }
}
