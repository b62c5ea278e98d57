package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.core.Backlog.Task;
import io.kaiku.simkit.GroupHistoryChecker;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The members of one group in steps of 10 ms, with delayed events, statuses and handlers. */
final class GroupSimulation {
  static final long STEP_MS = 10;

  final GroupHistoryChecker checker = new GroupHistoryChecker();
  final List<Node> nodes = new ArrayList<>();
  final RandomGenerator random;
  int eventsPerStep = 3;
  int maxHandlerMs = 10;
  long backlogBytes = 64 << 20;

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
    final GroupMember<Event> member;
    final List<GroupNotice.Kind> notices = new ArrayList<>();
    final Predicate<String> filter;
    boolean running = true;
    boolean receiving = true;
    boolean staying = true;
    boolean frozen;
    long handled;
    long missed;

    /** The delay of events on their way to this member. */
    int lagMs = 5;

    /** Whether it sends and reads only the fields of release 1.0. */
    boolean oldWireFormat;

    /** The publishers whose events do not reach this member. */
    Set<Integer> cutOffFrom = Set.of();

    /** When it learns which peers offer the group. */
    private long lookedUpMs;

    private final long[] arrivalMs = new long[published.length];
    private final Deque<Runnable> inbox = new ArrayDeque<>();
    private int busy;
    private long statusMs;
    private long sentCounter;

    Node(String... patterns) {
      filter = filterOf(List.of(patterns));
      member =
          new GroupMember<>(
              random.nextLong(),
              GroupFilter.of(List.of(patterns), ""),
              GroupSimulation::filterOf,
              backlogBytes,
              nowMs);
    }

    void delayLookup(long delayMs) {
      lookedUpMs = nowMs + delayMs;
    }

    /** Leaves as a stopping peer does, which keeps its subscription at first. */
    void leave() {
      staying = false;
      member.leave(false);
    }

    /** Ends the input before the hand-over, as a failed subscription does. */
    void closeSubscription() {
      staying = false;
      receiving = false;
      member.leave(true);
    }

    private void perform(Runnable action) {
      inbox.add(action);
      while (running && !frozen && !inbox.isEmpty()) {
        inbox.remove().run();
      }
    }

    private void step() {
      perform(() -> {});
      if (nowMs % GroupMember.TICK_MS == 0) {
        if (nowMs >= lookedUpMs) {
          member.onOffered(
              nodes.stream()
                  .filter(other -> !other.equals(this) && other.running)
                  .map(other -> other.peer)
                  .collect(Collectors.toSet()));
        }
        member.tick(nowMs);
      }
      if (receiving && member.hasHandedOver()) {
        closeSubscription();
      }
      boolean left = member.hasLeft();
      if (member.isOutdated(sentCounter) || nowMs - statusMs >= GroupMember.STATUS_INTERVAL_MS) {
        statusMs = nowMs;
        for (Node other :
            nodes.stream().filter(node -> node.running && !node.equals(this)).toList()) {
          GroupStatus status = member.status(other.peer, nowMs);
          sentCounter = status.counter();
          send(
              this,
              other,
              status,
              () ->
                  send(
                      other,
                      this,
                      other.member.status(peer, nowMs),
                      () -> member.onConfirmed(other.peer, status.counter())));
        }
      }
      running = !left;
      missed += member.takeMissed();
      member.takeNotices().forEach(notice -> notices.add(notice.kind()));
      work();
    }

    private void work() {
      while (running && busy < 8) {
        Task<Event> task = member.poll();
        if (task == null) {
          return;
        }
        busy++;
        after(
            random.nextInt(maxHandlerMs),
            this,
            () -> {
              checker.handled("p" + task.event().publisher, task.event().number, task.event().key);
              handled++;
              busy--;
              var unused = member.complete(task);
              work();
            });
      }
    }
  }

  GroupSimulation(long seed) {
    this.random = new SplittableRandom(seed);
  }

  /** Matches subjects literally. */
  static Predicate<String> filterOf(List<String> patterns) {
    return subject -> patterns.isEmpty() || patterns.contains(subject);
  }

  Node join(String... patterns) {
    var node = new Node(patterns);
    nodes.add(node);
    return node;
  }

  GroupSimulation run(long durationMs) {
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
  GroupHistoryChecker.Verdict finish() {
    eventsPerStep = 0;
    run(8_000)
        .runUntil(
            () ->
                nodes.stream()
                    .allMatch(node -> !node.running || node.member.waiting() + node.busy == 0));
    return checker.verdict();
  }

  private void publish() {
    int publisher = random.nextInt(published.length);
    var event =
        new Event(
            publisher,
            ++published[publisher],
            random.nextInt(10) == 0 ? "" : "k" + random.nextInt(200),
            subjects.get(subjects.size() == 1 ? 0 : random.nextInt(subjects.size())));
    checker.published("p" + publisher, event.number);
    for (Node node : nodes) {
      node.arrivalMs[publisher] =
          Math.max(node.arrivalMs[publisher], nowMs + node.lagMs + random.nextInt(20));
      after(
          node.arrivalMs[publisher] - nowMs,
          node,
          () -> {
            if (node.receiving && !node.cutOffFrom.contains(publisher)) {

              var unused =
                  node.member.add(
                      Bytes.utf8("p" + publisher),
                      event.number,
                      event.key,
                      event.subject,
                      event,
                      100,
                      nowMs);
            }
          });
    }
  }

  private void send(Node from, Node to, GroupStatus status, Runnable then) {
    if (connected.test(from, to) && to.running) {
      after(
          random.nextInt(60),
          to,
          () -> {
            GroupStatus sent =
                from.oldWireFormat || to.oldWireFormat ? withOldFields(status) : status;
            to.member.onStatus(from.peer, decode(sent.encode()), nowMs);
            then.run();
          });
    }
  }

  private void after(long delayMs, Node node, Runnable action) {
    agenda.add(new Timed(nowMs + delayMs, ++order, () -> node.perform(action)));
  }

  /** Lets time pass in which nothing happens. */
  GroupSimulation skip(long durationMs) {
    nowMs += durationMs;
    return this;
  }

  private static GroupStatus withOldFields(GroupStatus status) {
    return new GroupStatus(
        status.member(),
        status.startedMs(),
        status.counter(),
        status.leaving(),
        status.streams().stream()
            .map(each -> new GroupStatus.StreamInfo(each.id(), each.idleMs(), each.began(), 0, 0))
            .toList(),
        status.claims(),
        null,
        0,
        List.of());
  }

  private static GroupStatus decode(Bytes encoded) {
    try {
      return GroupStatus.decode(encoded);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }
}
