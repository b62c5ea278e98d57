package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.CarrierEvent;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Every publish from the request to its answer: outside while there is no room, then in the lane of
 * its topic until the router takes it, then on its way until its peers have confirmed it or are
 * late. It outlives the router: what one router had written to nobody is given to the next.
 * Thread-safe, bounded.
 */
public final class PublishQueue {
  /** How much longer a first peer is waited for than further ones, in milliseconds. */
  private static final long LAST_CHANCE_MS = 1_000;

  private static final Comparator<Publication> PUBLISH_ORDER =
      Comparator.comparingLong(publication -> publication.token);

  private final int maxWaiting;
  private final long maxWaitingBytes;
  private final Tools tools;
  private final Executor executor;
  private final Runnable wake;

  /** Those that have room, by token, and what their payload takes. */
  private final Map<Long, Publication> all = new LinkedHashMap<>();

  private long bytes;

  private final Deque<Publication> outside = new ArrayDeque<>();
  private final Map<String, Queue<Publication>> lanes = new LinkedHashMap<>();
  private final Map<Bytes, List<Publication>> onTheirWay = new HashMap<>();
  private final TreeSet<Publication> deadlines =
      new TreeSet<>(
          Comparator.<Publication>comparingLong(one -> one.deadlineMs)
              .thenComparingLong(one -> one.token));
  private final List<CompletableFuture<Void>> idle = new ArrayList<>();

  private @Nullable Registration alarm;
  private long alarmMs;
  private long lastToken;
  private boolean stopping;

  private static final class Publication {
    final long token;
    final String topic;
    final GossipMessage message;
    final CompletableFuture<Void> entered = new CompletableFuture<>();
    final CompletableFuture<PublishResult> answer = new CompletableFuture<>();

    /** The id, since a router has handed it to peers. */
    @Nullable Bytes id;

    /** Peers of which nothing is heard yet. */
    final Set<PeerId> open = new LinkedHashSet<>();

    /** Those of them that are waited for. */
    final Set<PeerId> awaited = new HashSet<>();

    final List<PeerId> received = new ArrayList<>(4);
    final List<PeerId> written = new ArrayList<>(0);

    /** Data centres that it has reached through others, and those that it is expected to. */
    final List<String> beyond = new ArrayList<>(0);

    Set<String> expected = Set.of();

    /** Why the last peer that lost the message did so; null if no peer has lost it. */
    CarrierEvent.@Nullable Cause loss;

    long deadlineMs;
    boolean begun;
    boolean lastChance;

    Publication(long token, GossipMessage message) {
      this.token = token;
      this.topic = message.topic();
      this.message = message;
    }

    boolean isWritten() {
      return !received.isEmpty() || !written.isEmpty();
    }

    /** Whether the message was dropped on the way to every peer that it was queued for. */
    boolean isLost() {
      return loss != null && open.isEmpty() && !isWritten() && beyond.isEmpty();
    }
  }

  /**
   * Nothing is being published.
   *
   * @param maxWaiting how many messages may be without an answer at a time
   * @param maxWaitingBytes what their payload may take
   * @param executor completes the answers, so that what users do then does not delay the router
   * @param wake called on any thread when {@link #next} may have something
   */
  public PublishQueue(
      int maxWaiting, long maxWaitingBytes, Tools tools, Executor executor, Runnable wake) {
    this.maxWaiting = maxWaiting;
    this.maxWaitingBytes = maxWaitingBytes;
    this.tools = tools;
    this.executor = executor;
    this.wake = wake;
  }

  /**
   * Publishes a message; the answer fails with {@link PublishException}.
   *
   * @param maxBlockMs for how long the caller is blocked while there is no room; negative: it is
   *     not, and the message waits for its turn, so that callers bound how many they have
   */
  public CompletionStage<PublishResult> publish(GossipMessage message, long maxBlockMs) {
    Publication publication;
    synchronized (this) {
      if (stopping) {
        return CompletableFuture.failedFuture(new PublishException.Stopping(message.topic()));
      }
      publication = new Publication(++lastToken, message);
      outside.add(publication);
      admit();
    }
    if (maxBlockMs >= 0 && !hasEntered(publication, maxBlockMs) && withdraw(publication)) {
      return CompletableFuture.failedFuture(
          new PublishException.QueueFull(maxWaiting, maxWaitingBytes, maxBlockMs));
    }
    return publication.answer.minimalCompletionStage();
  }

  /** Publishes messages with nothing between them; they wait for their turn. */
  public synchronized List<CompletionStage<PublishResult>> publishAll(
      List<GossipMessage> messages) {
    return messages.stream().map(message -> publish(message, -1)).toList();
  }

  /**
   * What the router should do next; null: nothing now.
   *
   * @param hasRoom whether the peers of a topic take more
   */
  public synchronized @Nullable GossipsubCommand next(Predicate<String> hasRoom) {
    for (var lane : lanes.entrySet()) {
      if (hasRoom.test(lane.getKey())) {
        return next(lane.getKey(), lane.getValue());
      }
    }
    return null;
  }

  /** Whether something waits for the router. */
  public synchronized boolean isWaiting() {
    return !lanes.isEmpty();
  }

  /** Each topic in its turn. */
  private GossipsubCommand next(String topic, Queue<Publication> lane) {
    lanes.remove(topic);
    Publication first = lane.remove();
    if (!lane.isEmpty()) {
      lanes.put(topic, lane);
    }
    Bytes id = first.id;
    if (id != null) {
      return new GossipsubCommand.Resend(first.token, id, first.message);
    }
    boolean again = first.begun;
    first.begun = true;
    return new GossipsubCommand.Publish(first.token, first.message, again);
  }

  /**
   * The router has handed a message to peers.
   *
   * @param patienceMs how long the news that a peer has it may take, in milliseconds; 0: it is not
   *     waited for
   * @param beyond data centres whose word is waited for, too, and for how long
   */
  public synchronized void published(
      long token,
      Bytes id,
      List<PeerId> peers,
      ToLongFunction<PeerId> patienceMs,
      Map<String, Long> beyond) {
    Publication publication = all.get(token);
    if (publication == null) {
      return;
    }
    publication.id = id;
    publication.loss = null;
    publication.expected = beyond.keySet();
    long longestMs = beyond.isEmpty() ? 0 : Collections.max(beyond.values());
    for (PeerId peer : peers) {
      publication.open.add(peer);
      long peerMs = patienceMs.applyAsLong(peer);
      if (peerMs > 0) {
        publication.awaited.add(peer);
        longestMs = Math.max(longestMs, peerMs);
      }
    }
    if (publication.awaited.isEmpty()) {
      answer(publication);
    } else {
      onTheirWay.computeIfAbsent(id, first -> new ArrayList<>(1)).add(publication);
      publication.deadlineMs = nowMs() + longestMs;
      deadlines.add(publication);
      arm();
    }
  }

  /** The router refused a message. */
  public synchronized void refused(long token, String remedy) {
    Publication publication = all.get(token);
    if (publication != null) {
      leave(publication);
      fail(publication, new PublishException.Rejected(publication.topic, remedy));
    }
  }

  /** What became of a message on its way to a peer; messages of several topics may share an id. */
  public synchronized void carried(Bytes id, PeerId peer, CarrierEvent what) {
    for (Publication publication : onTheirWay.getOrDefault(id, List.of())) {
      if (publication.open.remove(peer)) {
        settled(publication, peer, what);
        return;
      }
    }
  }

  /** A message has entered a data centre through others. */
  public synchronized void reached(Bytes id, String dataCentre) {
    for (Publication publication : List.copyOf(onTheirWay.getOrDefault(id, List.of()))) {
      publication.beyond.add(dataCentre);
      if (publication.awaited.isEmpty() && publication.beyond.containsAll(publication.expected)) {
        answer(publication);
      }
    }
  }

  private void settled(Publication publication, PeerId peer, CarrierEvent what) {
    switch (what) {
      case CarrierEvent.Received received -> publication.received.add(peer);
      case CarrierEvent.Written written -> publication.written.add(peer);
      // It was cancelled because the peer has said that it has it.
      case CarrierEvent.Lost lost when lost.cause() == CarrierEvent.Cause.CANCELLED ->
          publication.received.add(peer);
      case CarrierEvent.Lost lost -> publication.loss = lost.cause();
    }
    publication.awaited.remove(peer);
    if (!publication.awaited.isEmpty()) {
      return;
    }
    boolean lost = publication.isLost();
    if (lost && publication.loss == CarrierEvent.Cause.DISCONNECTED && !stopping) {
      forget(publication);
      enqueue(publication);
      wake.run();
    } else if (lost || publication.beyond.containsAll(publication.expected)) {
      answer(publication);
    }
  }

  /** Lanes are sorted by token, so a message that is sent again regains its original position. */
  private void enqueue(Publication publication) {
    lanes
        .computeIfAbsent(publication.topic, first -> new PriorityQueue<>(PUBLISH_ORDER))
        .add(publication);
  }

  /**
   * A router begins, whose predecessor is gone with its queues: what was written to somebody is
   * answered as it is, everything else is published from the beginning.
   */
  public synchronized void begin() {
    lanes.clear();
    onTheirWay.clear();
    deadlines.clear();
    for (Publication publication : List.copyOf(all.values())) {
      if (publication.isWritten()) {
        answer(publication);
      } else {
        publication.id = null;
        publication.open.clear();
        publication.awaited.clear();
        enqueue(publication);
      }
    }
  }

  /** Completes when everything that is published by now, and what comes meanwhile, is answered. */
  public synchronized CompletionStage<Void> idle() {
    CompletableFuture<Void> stage = new CompletableFuture<>();
    idle.add(stage);
    tellIdle();
    return stage;
  }

  /** No more is taken; what had no room yet is refused. */
  public synchronized void stop() {
    stopping = true;
    for (Publication late : outside) {
      late.entered.complete(null);
      fail(late, new PublishException.Stopping(late.topic));
    }
    outside.clear();
  }

  /** The peer is gone: everything is answered as it is; how many had been sent to nobody. */
  public synchronized int end() {
    stop();
    int unsent = 0;
    for (Publication publication : List.copyOf(all.values())) {
      if (publication.id == null || publication.isLost()) {
        unsent++;
        leave(publication);
        fail(publication, new PublishException.Stopping(publication.topic));
      } else {
        answer(publication);
      }
    }
    return unsent;
  }

  /** How many publishes are not answered yet. */
  public synchronized int size() {
    return all.size();
  }

  /** Lets in, in their order, those for which there is room. */
  private void admit() {
    boolean any = false;
    for (Publication next = outside.peek(); next != null && fits(next); next = outside.peek()) {
      outside.remove();
      all.put(next.token, next);
      bytes += next.message.data().size();
      enqueue(next);
      next.entered.complete(null);
      any = true;
    }
    if (any) {
      wake.run();
    }
  }

  private boolean fits(Publication next) {
    return all.isEmpty()
        || (all.size() < maxWaiting && bytes + next.message.data().size() <= maxWaitingBytes);
  }

  private static boolean hasEntered(Publication publication, long maxBlockMs) {
    try {
      publication.entered.get(maxBlockMs, TimeUnit.MILLISECONDS);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } catch (ExecutionException | TimeoutException late) {
      return false;
    }
  }

  /** Whether it still was outside. */
  private synchronized boolean withdraw(Publication publication) {
    return outside.remove(publication);
  }

  private void answer(Publication publication) {
    leave(publication);
    Bytes id = publication.id;
    if (publication.isLost()) {
      tools.counters().count("publish.lost");
      fail(
          publication,
          publication.loss == CarrierEvent.Cause.DISCONNECTED
              ? new PublishException.Stopping(publication.topic)
              : new PublishException.Lost(publication.loss == CarrierEvent.Cause.EXPIRED));
    } else if (id != null) {
      List<PeerId> sent = new ArrayList<>(publication.written);
      sent.addAll(publication.open);
      var published =
          new PublishResult(publication.topic, id, publication.received, sent, publication.beyond);
      executor.execute(() -> publication.answer.complete(published));
    }
  }

  private void fail(Publication publication, PublishException why) {
    executor.execute(() -> publication.answer.completeExceptionally(why));
  }

  private void leave(Publication publication) {
    all.remove(publication.token);
    bytes -= publication.message.data().size();
    forget(publication);
    admit();
    tellIdle();
  }

  /** It is on its way no more. */
  private void forget(Publication publication) {
    deadlines.remove(publication);
    if (publication.id != null) {
      onTheirWay.computeIfPresent(
          publication.id,
          (id, same) -> {
            same.remove(publication);
            return same.isEmpty() ? null : same;
          });
    }
  }

  private void tellIdle() {
    if (all.isEmpty() && outside.isEmpty()) {
      idle.forEach(stage -> executor.execute(() -> stage.complete(null)));
      idle.clear();
    }
  }

  /** Sets the alarm for the first deadline. */
  private void arm() {
    if (deadlines.isEmpty()) {
      return;
    }
    long firstMs = deadlines.first().deadlineMs;
    if (alarm == null || firstMs < alarmMs) {
      if (alarm != null) {
        alarm.close();
      }
      alarmMs = firstMs;
      alarm = tools.alarms().in(Math.max(1, firstMs - nowMs()), this::rang);
    }
  }

  private synchronized void rang() {
    alarm = null;
    long nowMs = nowMs();
    while (!deadlines.isEmpty() && deadlines.first().deadlineMs - nowMs <= 0) {
      Publication due = deadlines.first();
      if (due.isWritten() || due.lastChance) {
        answer(due);
      } else {
        deadlines.remove(due);
        due.lastChance = true;
        due.deadlineMs = nowMs + LAST_CHANCE_MS;
        deadlines.add(due);
      }
    }
    arm();
  }

  private long nowMs() {
    return tools.clock().nowMs();
  }
}
