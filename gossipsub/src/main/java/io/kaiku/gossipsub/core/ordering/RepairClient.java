package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Repair;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the missing batches of streams from neighbours, and gives up on those that cannot be
 * recovered.
 *
 * <p>No neighbour is trusted. Its heads only cause requests, its responses must carry the author's
 * signature, and its claim to lack a range only passes the turn to the next neighbour. A gap is
 * given up when it has seen no progress for the retention time. It is given up earlier only if all
 * neighbours lack it, and the author or the signed batches show that it has left the caches.
 */
final class RepairClient {

  /** How long a gap may stay open before it is repaired, because the batch may be in transit. */
  private static final long GAP_DELAY_MS = 50;

  /** The same for a head, which can overtake a batch that takes several hops. */
  private static final long HINT_DELAY_MS = 200;

  /** The least time for which a peer waits for another in its data centre to fetch a range. */
  private static final long LOCAL_WAIT_MS = 1_000;

  /** The pause after all neighbours have been asked in vain. */
  private static final Backoff ROUND_PAUSE = new Backoff(500, 2_000);

  private static final int MAX_STEPS_PER_TICK = 1_024;
  private static final int DIALS_PER_SECOND = 2;

  /** How long the start of a new stream is delayed for earlier events that no neighbour has. */
  private static final long START_TIMEOUT_MS = 3_000;

  /** A longer time between two ticks means that the process was frozen. */
  private static final long MAX_TICK_MS = 10 * StreamDelivery.TICK_MS;

  private static final int MAX_OLDER_HEADS = 16_384;

  private final OrderingContext context;
  private final RouterView router;
  private final StreamAssembler sequencer;
  private final Consumer<NumberedStream> onRepaired;

  private final TokenBucket dials = new TokenBucket(4 * DIALS_PER_SECOND, DIALS_PER_SECOND, 0);
  private final SequencedMap<StreamId, Recovery> recoveries = new LinkedHashMap<>();
  private final Map<PeerId, RepairPeer> peers = new HashMap<>();
  private final Map<Long, Response> verifying = new HashMap<>();

  /** The positions of unknown streams from before the join; see {@link StreamAssembler#skipGap}. */
  private final LinkedHashMap<StreamId, Long> olderHeads = new LinkedHashMap<>();

  /** A clock that runs only while there are recoveries and the process is not frozen. */
  private long clockMs;

  private long lastTickMs;
  private long lastTicket;

  private record Response(
      RepairPeer peer,
      StreamId stream,
      long from,
      long head,
      List<Batch> batches,
      boolean continues) {}

  /**
   * Creates a client without recoveries.
   *
   * @param onRepaired receives each stream whose position a repair has moved
   */
  RepairClient(
      OrderingContext context, StreamAssembler sequencer, Consumer<NumberedStream> onRepaired) {
    this.context = context;
    this.router = context.router;
    this.sequencer = sequencer;
    this.onRepaired = onRepaired;
  }

  /** Handles a batch that gossip has brought. */
  void onBatch(Batch batch, PeerId from) {
    NumberedStream known = context.streams.get(batch.stream());
    long before = known == null ? 0 : known.next;
    NumberedStream stream = sequencer.add(batch, from, context.nowMs());
    if (stream.hasGap() || recoveries.containsKey(stream.id)) {
      Recovery recovery = recoveryOf(stream.id);
      recovery.supplier = from;
      if (stream.next != before) {
        recovery.dueMs = clockMs + jittered(stream.hasGap() ? GAP_DELAY_MS : HINT_DELAY_MS);
      }
      update(recovery, stream, stream.next != before);
    }
  }

  /** Resumes the repair of a stream that had a gap when the previous router crashed. */
  void resume(NumberedStream stream) {
    update(recoveryOf(stream.id), stream, false);
  }

  /** Handles a neighbour's position. Returns false if the events up to it are not wanted. */
  boolean onHead(PeerId from, Head head) {
    StreamId id = head.stream();
    NumberedStream stream = context.streams.get(id);
    if ((stream == null || !stream.isStarted()) && head.ageMs() > context.windowMs(id)) {
      olderHeads.merge(id, head.last(), Math::max);
      if (olderHeads.size() > MAX_OLDER_HEADS) {
        olderHeads.pollFirstEntry();
      }
      return stream != null;
    }
    if (head.last() <= (stream == null ? 0 : stream.head())) {
      return true;
    }
    RepairPeer peer = peerOf(from);
    if (peer.isDistrusted() || peer.hints >= RepairPeer.MAX_HINTS) {
      context.count(id.topic(), Counter.THROTTLED, 1);
      return true;
    }
    Recovery recovery = recoveryOf(id);
    if (from.equals(id.author())) {
      recovery.authorsHead = head.last();
      recovery.authorsHeadSealedMs = context.nowMs() - head.ageMs();
    }
    if (recovery.hints.put(from, head.last()) == null) {
      peer.hints++;
      recovery.tried.remove(from);
      recovery.dueMs = Math.min(recovery.dueMs, clockMs + 2 * HINT_DELAY_MS);
    }
    return true;
  }

  /** Handles a response. One that was not requested is dropped before it is decoded. */
  void onResponse(PeerId from, Repair response) {
    RepairPeer peer = peers.get(from);
    RepairPeer.Request request = peer == null ? null : peer.requests.get(response.stream());
    if (peer == null || request == null || request.from() != response.from()) {
      return;
    }
    boolean continues = peer.onResponse(response, clockMs);
    Recovery recovery = recoveries.get(response.stream());
    if (recovery == null) {
      return;
    }
    if (response.busy()) {
      peer.penalise(RepairPeer.BUSY);
      recovery.awaited.remove(from);
      recovery.onUnhelpful(from, 1);
      return;
    }
    List<Batch> batches = decode(response);
    var decoded =
        new Response(peer, response.stream(), response.from(), response.head(), batches, continues);
    if (batches.stream().allMatch(batch -> batch.message().signature() == null)) {
      apply(decoded);
    } else {
      peer.verifying++;
      verifying.put(++lastTicket, decoded);
      recovery.awaited.put(from, Long.MAX_VALUE);
      router.emit(new OrderingEvent.Verify(lastTicket, batches));
    }
  }

  void onVerified(long ticket, boolean authentic) {
    Response response = verifying.remove(ticket);
    if (response == null) {
      return;
    }
    response.peer.verifying--;
    Recovery recovery = recoveries.get(response.stream);
    if (recovery != null && authentic) {
      apply(response);
    } else if (recovery != null) {
      // The fault may be the author's, whose batches that neighbour did not have to verify.
      response.peer.suspect();
      onFailure(recovery, response.peer);
      step(recovery);
    }
  }

  /** Returns the batches of a response that belong to its stream and that the topic allows. */
  private List<Batch> decode(Repair response) {
    List<Batch> batches = new ArrayList<>();
    try {
      for (Bytes encoded : response.batches()) {
        GossipMessage message = GossipMessage.decodeBatch(encoded).detached();
        if (message.batch().stream().equals(response.stream()) && router.allows(message)) {
          batches.add(message.batch());
        }
      }
      return batches;
    } catch (MalformedException e) {
      return List.of();
    }
  }

  private void apply(Response response) {
    Recovery recovery = Objects.requireNonNull(recoveries.get(response.stream));
    PeerId from = response.peer.id;
    recovery.awaited.remove(from);
    NumberedStream stream = context.streams.get(response.stream);
    long before = stream == null ? 0 : stream.next;
    long highestBefore = stream == null ? 0 : stream.highest;
    long bytes = 0;
    long events = 0;
    for (Batch batch : response.batches) {
      boolean isNew = stream == null || stream.lacks(batch);
      events += isNew ? batch.count() : 0;
      bytes += batch.message().encodedSize();
      long sealedByMs =
          batch.last() == recovery.authorsHead ? recovery.authorsHeadSealedMs : context.nowMs();
      stream = sequencer.add(batch, from, sealedByMs);
    }
    context.count(response.stream.topic(), Counter.REPAIRED, events);
    boolean progressed = stream != null && stream.next != before;
    if (stream != null && (progressed || stream.highest > highestBefore)) {
      recovery.supplier = from;
      recovery.dueMs = clockMs;
      update(recovery, stream, progressed);
    } else if (!response.batches.isEmpty() && events == 0) {
      // Another neighbour or gossip was faster, or this neighbour ignores the range.
      response.peer.penalise(RepairPeer.BUSY);
      recovery.responses = 1;
      recovery.tried.add(from);
      removeHint(recovery, from);
    } else if (stream == null || response.from == stream.head() + 1) {
      // A response to a request for another range says nothing about the current gap.
      onLacking(recovery, response);
    }
    if (stream != null && progressed) {
      onRepaired.accept(stream);
      boolean isShort =
          4 * bytes
              < Math.min(
                  RepairServer.maxResponseBytes(router, from),
                  router.maxRepairBytes(stream.id.topic()));
      if (!isShort) {
        recovery.effort = 0;
        recovery.responses = Math.min(Fetch.MAX_RESPONSES, recovery.responses + 1);
        if (response.continues) {
          await(recovery, response.peer);
        }
        recovery.localUntilMs = clockMs + jittered(LOCAL_WAIT_MS);
      } else if (stream.hasGap() && stream.head() == response.batches.getLast().last()) {
        response.peer.penalise(RepairPeer.SHORT_RESPONSE);
      }
    }
    step(recovery);
  }

  private void onLacking(Recovery recovery, Response response) {
    PeerId from = response.peer.id;
    NumberedStream stream = context.streams.get(recovery.id);
    if (removeHint(recovery, from) && response.batches.isEmpty() && !recovery.proved) {
      response.peer.penalise(RepairPeer.BUSY); // It has announced a position that it cannot prove.
    }
    recovery.onLacking(
        from, stream != null && response.head > 0 && response.head < stream.gapEnd());
    // Another process with the author's key has no position in this stream.
    recovery.evictedByAuthor |=
        from.equals(recovery.id.author()) && stream != null && response.head >= stream.highest;
  }

  private void onFailure(Recovery recovery, RepairPeer peer) {
    context.count(recovery.id.topic(), Counter.REPAIR_FAILURES, 1);
    recovery.awaited.remove(peer.id);
    recovery.responses = 1;
    recovery.onUnhelpful(peer.id, Recovery.STRIKES_PER_ROUND);
    removeHint(recovery, peer.id);
  }

  /** Brings a recovery in line with its stream, after batches were added or a gap was skipped. */
  private void update(Recovery recovery, NumberedStream stream, boolean progressed) {
    if (progressed) {
      recovery.onProgress(clockMs);
      for (PeerId peer : List.copyOf(recovery.hints.keySet())) {
        if (recovery.hints.getOrDefault(peer, 0L) <= stream.head()) {
          removeHint(recovery, peer);
        }
      }
    }
    if (stream.hasGap() && !recovery.proved) {
      // The requests that heads have caused must not delay the repair of a real gap.
      recovery.awaited.clear();
      recovery.onProgress(clockMs);
      recovery.dueMs = clockMs + (recovery.counted ? 0 : jittered(GAP_DELAY_MS));
      recovery.localUntilMs = clockMs + jittered(LOCAL_WAIT_MS);
    }
    recovery.proved = stream.hasGap();
    if (!recovery.proved && recovery.hints.isEmpty()) {
      recoveries.remove(recovery.id);
    }
  }

  /** Sends the requests that are due, and handles timeouts. */
  void tick() {
    clockMs += Math.min(context.nowMs() - lastTickMs, MAX_TICK_MS);
    lastTickMs = context.nowMs();
    List<Recovery> due = new ArrayList<>();
    for (Recovery recovery : recoveries.values()) {
      if (!recovery.awaited.isEmpty()) {
        expireRequests(recovery);
      }
      if (clockMs >= recovery.dueMs) {
        due.add(recovery);
      }
    }
    // The neighbours' capacity goes to the gaps that have cost the least, and then in turn.
    due.sort(Comparator.comparingInt(recovery -> recovery.effort));
    due.stream().limit(MAX_STEPS_PER_TICK).forEach(this::step);
    if (!recoveries.isEmpty()) {
      router.scheduleTick();
    }
  }

  private void expireRequests(Recovery recovery) {
    for (var request : List.copyOf(recovery.awaited.entrySet())) {
      if (request.getValue() <= clockMs) {
        RepairPeer peer = peerOf(request.getKey());
        peer.onElapsed(peer.timeoutMs(router.roundTripMs(peer.id)));
        peer.penalise(RepairPeer.FAILURE);
        onFailure(recovery, peer);
      }
    }
  }

  /** Gives up the gap, asks the next neighbours, or ends the recovery. */
  private void step(Recovery recovery) {
    if (recoveries.get(recovery.id) != recovery) {
      return;
    }
    NumberedStream stream = context.streams.get(recovery.id);
    if (!recovery.proved && recovery.hints.isEmpty()) {
      recoveries.remove(recovery.id);
      return;
    }
    if (clockMs < recovery.dueMs) {
      return;
    }
    recoveries.putLast(recovery.id, recovery);
    if (stream == null || !recovery.proved) {
      ask(recovery, stream, List.copyOf(recovery.hints.keySet()));
      return;
    }
    List<PeerId> candidates = candidates(recovery.id);
    if (isHopeless(recovery, stream, candidates)) {
      skipGap(stream);
      update(recovery, stream, true);
      onRepaired.accept(stream);
      if (!recovery.proved) {
        return;
      }
    }
    if (recovery.awaited.isEmpty() && recovery.tried.containsAll(candidates)) {
      recovery.tried.clear();
      long pauseMs = jittered(ROUND_PAUSE.delayMs(recovery.rounds++));
      recovery.dueMs =
          Math.min(clockMs + pauseMs, recovery.progressMs + context.config.retentionMs());
      if (!recovery.dialed && !candidates.contains(recovery.id.author()) && dials.take(clockMs)) {
        recovery.dialed = true;
        router.dial(recovery.id.author());
      }
    } else {
      ask(recovery, stream, candidates);
    }
  }

  private List<PeerId> candidates(StreamId id) {
    List<PeerId> candidates = new ArrayList<>(router.subscribers(id.topic()));
    if (!candidates.contains(id.author()) && router.isMember(id.topic(), id.author())) {
      candidates.add(id.author());
    }
    return candidates;
  }

  private boolean isHopeless(Recovery recovery, NumberedStream stream, List<PeerId> candidates) {
    long stalledMs = clockMs - recovery.progressMs;
    if (stalledMs >= context.config.retentionMs()) {
      return true;
    }
    if (recovery.lacking.isEmpty() || candidates.isEmpty()) {
      return false;
    }
    if (isEvicted(recovery, stream)) {
      return candidates.stream()
          .allMatch(peer -> recovery.isExhausted(peer) || peerOf(peer).isDistrusted());
    }
    // The neighbours may all have joined later than this peer, and will then never have the events.
    return !stream.isStarted()
        && stalledMs >= START_TIMEOUT_MS
        && recovery.lacking.containsAll(candidates)
        && candidates.stream().noneMatch(recovery.behind::contains);
  }

  /** Returns whether the gap has probably left all caches, judging only by the author's word. */
  private boolean isEvicted(Recovery recovery, NumberedStream stream) {
    CachedBatch pending = stream.firstPending();
    if (recovery.evictedByAuthor || pending == null) {
      return recovery.evictedByAuthor;
    }
    // Batches are evicted at heartbeats, and the oldest one that is left is not quite due.
    long oldMs = context.config.retentionMs() * 19 / 20;
    double bytesSince = (double) (stream.highest - pending.first) * pending.size / pending.count;
    return stream.ageMs(pending.timeMs, context.nowMs()) >= oldMs
        || bytesSince >= context.config.cacheBytes() / 2.0;
  }

  private void ask(Recovery recovery, @Nullable NumberedStream stream, List<PeerId> candidates) {
    PeerId delegate = delegateFor(recovery, stream);
    while (recovery.awaited.size() < recovery.parallelism()) {
      RepairPeer best = null;
      long bestCost = delegate == null ? Long.MAX_VALUE : Recovery.REMOTE_COST;
      for (PeerId candidate : candidates) {
        RepairPeer peer = peerOf(candidate);
        boolean remote = router.isRemote(candidate);
        if (!recovery.tried.contains(candidate)
            && !recovery.awaited.containsKey(candidate)
            && peer.hasCapacity(recovery.id)) {
          boolean likely = recovery.isLikely(candidate) || candidate.equals(delegate);
          long cost = recovery.cost(peer, remote, likely) + router.random().nextInt(10);
          if (cost < bestCost) {
            best = peer;
            bestCost = cost;
          }
        }
      }
      if (best == null) {
        return;
      }
      send(recovery, stream, best);
    }
  }

  /**
   * Returns the neighbour that fetches a stream into this data centre, or null if this peer does so
   * itself or has waited long enough. All peers of a data centre choose the same one by rendezvous
   * hashing, so a gap that they share crosses between data centres once.
   */
  private @Nullable PeerId delegateFor(Recovery recovery, @Nullable NumberedStream stream) {
    if (clockMs >= recovery.localUntilMs || (stream != null && isEvicted(recovery, stream))) {
      return null;
    }
    PeerId first = context.self;
    for (PeerId peer : router.subscribers(recovery.id.topic())) {
      if (!router.isRemote(peer)
          && !router.isSlow(peer)
          && recovery.rank(peer) < recovery.rank(first)) {
        first = peer;
      }
    }
    return first.equals(context.self) ? null : first;
  }

  private void send(Recovery recovery, @Nullable NumberedStream stream, RepairPeer peer) {
    long hint = recovery.hints.getOrDefault(peer.id, 0L);
    // For an unknown stream, one batch is needed to translate the join into the publisher's time.
    long from = stream == null ? hint : stream.head() + 1;
    long to = stream != null && recovery.proved ? stream.gapEnd() : hint;
    long sinceMs = stream == null || stream.isStarted() ? 0 : Math.max(0, stream.cutoffMs);
    String topic = recovery.id.topic();
    int responses = router.isLimited(peer.id) ? 0 : recovery.responses;
    router.send(
        peer.id,
        new Fetch(recovery.id, from, to, sinceMs, router.maxRepairBytes(topic), responses));
    peer.requests.put(recovery.id, new RepairPeer.Request(from, clockMs, responses));
    await(recovery, peer);
    recovery.effort = Math.min(Recovery.MAX_EFFORT, recovery.effort + 1);
    context.count(topic, Counter.REPAIR_REQUESTS, 1);
    if (!recovery.counted && stream != null && stream.isStarted()) {
      context.count(topic, Counter.GAPS, 1);
    }
    recovery.counted = true;
  }

  private void await(Recovery recovery, RepairPeer peer) {
    recovery.awaited.put(peer.id, clockMs + peer.timeoutMs(router.roundTripMs(peer.id)));
  }

  /** Reports the first gap of a stream as missed. */
  void skipGap(NumberedStream stream) {
    sequencer.skipGap(stream, Objects.requireNonNullElse(olderHeads.remove(stream.id), 0L));
  }

  /** Ends the recovery of a stream, if there is one. */
  void cancel(StreamId id) {
    Recovery recovery = recoveries.remove(id);
    if (recovery != null) {
      List.copyOf(recovery.hints.keySet()).forEach(peer -> removeHint(recovery, peer));
    }
  }

  /** Ends the recoveries of a topic. */
  void leave(String topic) {
    recoveries.keySet().stream()
        .filter(id -> id.topic().equals(topic))
        .toList()
        .forEach(this::cancel);
  }

  void removePeer(PeerId peer) {
    peers.remove(peer);
    for (Recovery recovery : recoveries.values()) {
      recovery.hints.remove(peer);
      recovery.awaited.remove(peer);
      recovery.tried.remove(peer);
      recovery.lacking.remove(peer);
      recovery.behind.remove(peer);
      recovery.strikes.remove(peer);
      recovery.supplier = peer.equals(recovery.supplier) ? null : recovery.supplier;
    }
  }

  void heartbeat() {
    peers.values().forEach(peer -> peer.heartbeat(clockMs));
  }

  /** Returns the number of streams that are behind. */
  int size() {
    return recoveries.size();
  }

  /** Returns whether a batch has proved a gap that is still open. */
  boolean hasGaps() {
    return recoveries.values().stream().anyMatch(recovery -> recovery.proved);
  }

  private Recovery recoveryOf(StreamId id) {
    Recovery recovery = recoveries.get(id);
    if (recovery == null) {
      if (recoveries.isEmpty()) {
        lastTickMs = context.nowMs();
      }
      recovery = new Recovery(id);
      recovery.dueMs = clockMs + jittered(HINT_DELAY_MS);
      recovery.localUntilMs = clockMs + jittered(LOCAL_WAIT_MS);
      recoveries.put(id, recovery);
      router.scheduleTick();
    }
    return recovery;
  }

  private boolean removeHint(Recovery recovery, PeerId peer) {
    boolean removed = recovery.hints.remove(peer) != null;
    if (removed) {
      peerOf(peer).hints--;
    }
    return removed;
  }

  private RepairPeer peerOf(PeerId peer) {
    return peers.computeIfAbsent(peer, RepairPeer::new);
  }

  /** Returns a time from the given one to twice that. */
  private long jittered(long delayMs) {
    return delayMs + router.random().nextLong(delayMs);
  }
}
