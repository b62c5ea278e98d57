package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.ReplicaChanges;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.PageMeter;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.SignedBatches;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Anti-entropy: polls the other keepers for their changes, and fetches the batches that this one
 * lacks.
 *
 * <p>A poll wants what the previous response has announced. A batch that is on its way from the
 * publisher has arrived by then, so it is not transferred twice.
 *
 * <p>In an ordered topic it polls a keeper only after that keeper's pulse has named the topic, and
 * fetches only what the log has skipped.
 */
final class Replicator {
  private static final long POLL_MS = 500;
  private static final long POLL_MS_PER_TOPIC = 25;

  /** The alert for events with too few copies tolerates those of the last five seconds. */
  private static final long MAX_POLL_MS = 2_500;

  private static final long TIMEOUT_MS = 5_000;
  private static final Backoff TIMEOUTS = new Backoff(TIMEOUT_MS, 60_000);

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Appender appender;
  private final TopicWriter records;
  private final Map<PeerId, Replica> replicas = new LinkedHashMap<>();
  private long lastRequest;

  /** The other keepers, including retired ones, and the manifest that lists them. */
  private List<PeerId> others = List.of();

  private @Nullable Manifest listedBy;

  private static final class Replica {
    final PeerId id;

    /** The streams of which it may hold more than this keeper. */
    final Set<StreamId> ahead = new LinkedHashSet<>();

    /** The streams that the open request wants. */
    final Set<StreamId> fetching = new HashSet<>();

    /** Larger pages need no memory here, because each part is stored on arrival. */
    final PageMeter meter = new PageMeter();

    /** The least time that a poll has taken on the current connection. */
    long roundTripMs = TIMEOUTS.maxMs();

    Cursor cursor = Cursor.START;

    /** Whether it may have changes that no poll has asked for. */
    boolean hasNews = true;

    /** The open request, or 0. */
    long request;

    long dueMs = Long.MIN_VALUE;
    long sentMs;

    /** When the last poll was sent whose response ended with the keeper's latest change. */
    long completeAsOfMs = Long.MIN_VALUE;

    /** It adapts to the time that a page takes on a slow link. */
    long timeoutMs = TIMEOUT_MS;

    Replica(PeerId id) {
      this.id = id;
    }
  }

  /**
   * Creates a replicator whose requests are numbered from a value that earlier incarnations are
   * unlikely to have used.
   */
  Replicator(
      KeeperContext context,
      StreamIndex streams,
      Appender appender,
      TopicWriter records,
      long firstRequest) {

    this.context = context;
    this.streams = streams;
    this.appender = appender;
    this.records = records;
    this.lastRequest = firstRequest;
  }

  void tick() {
    for (PeerId keeper : others()) {
      Replica replica = replicaOf(keeper);
      if (context.nowMs >= replica.dueMs && needsPoll(replica)) {
        poll(replica);
      }
    }
  }

  private Replica replicaOf(PeerId keeper) {
    return replicas.computeIfAbsent(keeper, Replica::new);
  }

  private boolean needsPoll(Replica replica) {
    return context.order.isSealed()
        || ((replica.hasNews || replica.request != 0 || isAhead(replica))
            && context.order.mayRespond(replica.id));
  }

  private boolean isAhead(Replica replica) {
    replica.ahead.removeIf(id -> lackingAt(replica, id).isEmpty());
    return !replica.ahead.isEmpty();
  }

  /** Returns whether it has something to do in its next ticks. */
  boolean isBusy() {
    return anyReplica(this::needsPoll);
  }

  /** Returns whether it has yet to copy the state or the events of a keeper that responds. */
  boolean isLagging() {
    return anyReplica(
        replica ->
            needsPoll(replica) && (replica.completeAsOfMs == Long.MIN_VALUE || isAhead(replica)));
  }

  /** It uses no stream, because each pulse calls it for every topic that is in use. */
  private boolean anyReplica(Predicate<Replica> condition) {
    for (PeerId keeper : others()) {
      if (condition.test(replicaOf(keeper))) {
        return true;
      }
    }
    return false;
  }

  /** Lets the next ticks poll some keepers. */
  void onNews(Predicate<PeerId> keepers) {
    replicas.forEach((keeper, replica) -> replica.hasNews |= keepers.test(keeper));
  }

  /** Forgets what the other keepers have announced, and polls those of the present manifest. */
  void restart() {
    replicas.clear();
    streams
        .all()
        .forEach(stream -> stream.copies.keySet().retainAll(context.manifest.keepers().keySet()));
  }

  /**
   * Polls a keeper that has connected, because an open request was lost with the previous
   * connection.
   */
  void onConnected(PeerId peer) {
    Replica replica = replicas.get(peer);
    if (replica != null && needsPoll(replica)) {
      replica.roundTripMs = TIMEOUTS.maxMs();
      poll(replica);
    }
  }

  /** Looks for a stream at all keepers again. */
  void onDamaged(StreamId stream) {
    replicas.values().forEach(replica -> replica.ahead.add(stream));
  }

  /**
   * Returns whether all other keepers, and the retired ones, have recently announced all that they
   * hold.
   */
  boolean isUpToDate() {
    return others().stream().allMatch(context.order::mayRespond)
        && isUpToDateSince(context.order.isSealed() ? context.nowMs - TIMEOUT_MS : Long.MIN_VALUE);
  }

  /** Returns whether it has the present subscriptions of a majority, which includes itself. */
  boolean isInformed() {
    Stream<PeerId> current =
        replicas.values().stream()
            .filter(replica -> replica.completeAsOfMs != Long.MIN_VALUE)
            .filter(replica -> context.order.mayRespond(replica.id))
            .filter(
                replica ->
                    context.nowMs - replica.completeAsOfMs <= TIMEOUTS.maxMs()
                        || !needsPoll(replica))
            .map(replica -> replica.id);
    return context.manifest.isMajority(Stream.concat(Stream.of(context.self), current).toList());
  }

  /**
   * Returns whether a majority, and every keeper that responds, has completely answered a poll that
   * was sent after a time.
   */
  boolean isInformedSince(long timeMs) {
    List<PeerId> present = others().stream().filter(context.order::mayRespond).toList();
    return isUpToDateSince(timeMs, present::contains)
        && context.manifest.isMajority(
            Stream.concat(Stream.of(context.self), present.stream()).toList());
  }

  /**
   * Returns whether all other keepers have completely answered a poll that was sent after a time.
   */
  boolean isUpToDateSince(long timeMs) {
    return isUpToDateSince(timeMs, keeper -> true);
  }

  boolean isUpToDateSince(long timeMs, Predicate<PeerId> keepers) {
    return others().stream()
        .filter(keepers)
        .map(replicas::get)
        .allMatch(replica -> replica != null && replica.completeAsOfMs > timeMs);
  }

  @SuppressWarnings("ReferenceEquality") // A manifest is immutable, and costly to compare.
  private List<PeerId> others() {
    if (listedBy != context.manifest) {
      listedBy = context.manifest;
      others =
          Stream.concat(listedBy.keepers().keySet().stream(), listedBy.retired().stream())
              .filter(keeper -> !keeper.equals(context.self))
              .toList();
    }
    return others;
  }

  /** Fetches all changes of a keeper again, because some could not be stored. */
  void restart(PeerId keeper) {
    replicas.computeIfPresent(
        keeper,
        (same, old) -> {
          var fresh = new Replica(keeper);
          fresh.dueMs = context.nowMs + TIMEOUT_MS;
          return fresh;
        });
  }

  private void poll(Replica replica) {
    // A keeper that does not respond must not keep its streams from being fetched elsewhere.
    boolean responds = replica.request == 0 && replica.cursor.incarnation() != 0;
    if (replica.request != 0 && !replica.fetching.isEmpty()) {
      replica.timeoutMs = TIMEOUTS.nextMs(replica.timeoutMs);
    }
    replica.fetching.clear();
    List<Want> wants =
        responds && context.copiesTopic(context.self) ? wantsFrom(replica) : List.of();
    wants.forEach(want -> replica.fetching.add(want.stream()));
    int extraBytes = replica.meter.next(context.nowMs - replica.sentMs, replica.roundTripMs);
    replica.hasNews = false;
    replica.request = ++lastRequest;
    replica.sentMs = context.nowMs;
    replica.dueMs = context.nowMs + (wants.isEmpty() ? TIMEOUT_MS : replica.timeoutMs);
    if (!responds) {
      context.out.dial(replica.id);
    }
    context.out.send(
        replica.id,
        new Read(
            0,
            replica.request,
            context.manifest.version(),
            true,
            replica.cursor,
            wants,
            0,
            extraBytes));
  }

  private List<Want> wantsFrom(Replica replica) {
    List<Want> wants = new ArrayList<>();
    for (Iterator<StreamId> ids = replica.ahead.iterator();
        ids.hasNext() && wants.size() < Want.MAX_COUNT; ) {
      StreamId id = ids.next();
      Ranges lacking = lackingAt(replica, id);
      if (lacking.isEmpty()) {
        ids.remove();
      } else if (replicas.values().stream()
          .noneMatch(other -> other.fetching.contains(id) && context.order.mayRespond(other.id))) {
        for (int i = 0; i < lacking.size() && wants.size() < Want.MAX_COUNT; i++) {
          wants.add(new Want(id, lacking.first(i), lacking.last(i)));
        }
      }
    }
    return wants;
  }

  private Ranges lackingAt(Replica replica, StreamId id) {
    KeptStream stream = streams.get(id);
    if (stream == null) {
      return Ranges.EMPTY;
    }
    Ranges lacking =
        stream
            .copies
            .getOrDefault(replica.id, Ranges.EMPTY)
            .minus(stream.gone)
            .minus(context.store.held(id));
    return streams.withinLimit(stream, lacking);
  }

  /**
   * Repeats a poll soon that a keeper could not answer, because it is at another revision of the
   * catalogue.
   */
  void onDeclined(PeerId from, long request) {
    Replica replica = replicas.get(from);
    if (replica != null && replica.request == request) {
      replica.dueMs = Math.min(replica.dueMs, context.nowMs + POLL_MS);
    }
  }

  void onPart(PeerId from, PagePart part) {
    Replica replica = replicas.get(from);
    if (replica != null
        && replica.request != 0
        && replica.request == part.request()
        && store(replica, part.batches())) {
      replica.dueMs = Math.max(replica.dueMs, context.nowMs + replica.timeoutMs);
    }
  }

  /**
   * Lengthens the pause after a response that had nothing new but the other keeper's copies of
   * records. While events are being stored, each busy topic has such a response for every poll.
   */
  void onRoutinePage(PeerId from, int activeTopics) {
    Replica replica = replicaOf(from);
    if (replica.request == 0 && !isAhead(replica)) {
      replica.dueMs =
          context.nowMs + Math.clamp(activeTopics * POLL_MS_PER_TOPIC, POLL_MS, MAX_POLL_MS);
    }
  }

  /** Handles the streams and batches of a response. Returns false if it is not the awaited one. */
  boolean onPage(PeerId from, Page page, ReplicaChanges extra) {
    Replica replica = replicas.get(from);
    if (replica == null || replica.request == 0 || replica.request != page.request()) {
      return false;
    }
    Changes changes = page.changes();
    if (changes.cursor().incarnation() != replica.cursor.incarnation()) {
      streams.onRestarted(from, extra.store());
    }
    replica.request = 0;
    replica.roundTripMs = Math.min(replica.roundTripMs, context.nowMs - replica.sentMs);
    replica.cursor = changes.cursor();
    if (changes.complete()) {
      replica.completeAsOfMs = replica.sentMs;
    }
    if (!page.batches().isEmpty()) {
      replica.timeoutMs = TIMEOUTS.nextMs(context.nowMs - replica.sentMs);
    }
    replica.dueMs = context.nowMs + POLL_MS;
    for (StreamState state : changes.streams()) {
      streams.merge(from, state);
      if (streams.get(state.stream()) != null) {
        replica.ahead.add(state.stream());
      }
    }
    boolean stored = store(replica, page.batches());
    replica.fetching.clear();
    if (!changes.complete() || (stored && page.truncated())) {
      poll(replica);
    }
    return true;
  }

  /**
   * Stores fetched batches, whatever the size limit says. Returns whether that made progress and
   * can go on.
   */
  private boolean store(Replica replica, List<Bytes> encoded) {
    // The publisher list is not applied, because it may have changed since the events were
    // acknowledged.
    List<KeptBatch> batches =
        SignedBatches.verify(context.topic, encoded, author -> true, context.isSigned);
    if (batches == null) {
      context.out.emit(new KeeperEvent.Rejected(replica.id, Refusal.INVALID));
      return false;
    }
    boolean progressed = false;
    for (KeptBatch batch : batches) {
      KeptStream stream = streams.get(batch.stream());
      if (stream == null || !replica.fetching.contains(stream.id)) {
        return false;
      }
      replica.meter.add(batch.size(), batch.count());
      Ranges events = Ranges.of(batch.first(), batch.last());
      if (batch.timeMs() < context.horizonMs) {
        progressed |= !stream.gone.contains(batch.last());
        streams.markGone(stream, Ranges.of(1, batch.last()));
      } else if (!batch.isRecord() && !context.store.held(stream.id).intersect(events).isEmpty()) {
        // It has arrived meanwhile, or belongs to a fork and can never be stored.
        stream.copies.computeIfPresent(
            replica.id,
            (same, held) ->
                context.store.held(stream.id).runEnd(batch.first()) >= batch.last()
                    ? held
                    : held.minus(events));
      } else if (batch.isRecord()
          ? !context.order.isSealed() && records.write(batch)
          : appender.write(batch)) {
        progressed = true;
      } else {
        return false;
      }
    }
    return progressed;
  }
}
