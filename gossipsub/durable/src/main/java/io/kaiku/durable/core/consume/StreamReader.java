package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.PageMeter;
import io.kaiku.durable.core.rpc.SignedBatches;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Pulls the stable events of all streams from the keepers, each stream in order. It does the same
 * when it has caught up, so there is no switch from replay to live delivery.
 *
 * <p>It reads from the nearest keeper, and polls the others once a second. A stream that the
 * nearest one cannot continue is read from one that can, so a keeper that lags or withholds only
 * causes a delay.
 *
 * <p>A keeper sorts a page by timestamp, but a page covers only the streams that were requested. A
 * {@link BatchMerger} therefore holds back the batches that could overtake those of other streams.
 */
final class StreamReader {
  private static final long WAIT_MS = 2_000;
  private static final long POLL_MS = 1_000;
  private static final long TIMEOUT_MS = 3_000;
  private static final Backoff TIMEOUTS = new Backoff(TIMEOUT_MS, 48_000);

  /**
   * The most streams that are wanted although they have no known news. That saves a round trip for
   * their next batch.
   */
  private static final int MAX_ACTIVE_STREAMS = 32;

  /** While this much waits to be merged, only keepers that can end the wait get requests. */
  private static final long MERGE_PAUSE_BYTES = 2 << 20;

  /** The most that waits to be merged, beyond what is borrowed. It leaves room for a full page. */
  private static final long MAX_MERGE_BYTES = 8 << 20;

  /**
   * The limits beyond which a paced reader gives up the order between streams. Its heap is small,
   * and its link may not last until it has a batch of every stream.
   */
  private static final long MAX_PACED_MERGE_BYTES = 1 << 20;

  private static final long MAX_PACED_MERGE_MS = 3_000;

  private final KeeperView view;
  private final Destination destination;
  private final @Nullable UnaryOperator<Read> pacer;
  private final BatchMerger merger;
  private final RecordChain chain = new RecordChain();
  private final Map<PeerId, Source> sources = new LinkedHashMap<>();
  private final SequencedSet<StreamId> active = new LinkedHashSet<>();

  /** The latest horizon of each keeper. It falls when a keeper corrects a wrong clock. */
  private final Map<PeerId, Long> horizonsMs = new HashMap<>();

  private @Nullable PeerId primary;
  private long lastRequest;
  private long horizonMs;
  private boolean hasRead;

  private @Nullable Prepared prepared;

  /** The result of {@link #prepare}. */
  private record Prepared(List<Bytes> encoded, @Nullable List<KeptBatch> batches) {}

  /** Takes the events. Each call moves its position in the stream beyond them. */
  interface Destination {

    /** Returns the number of the next event that it needs of a stream. */
    long next(StreamId stream);

    boolean hasRoom();

    /** Returns whether it neither holds nor takes events. */
    default boolean isInactive() {
      return false;
    }

    /**
     * Returns whether it should read from the leader, which has each event first, unless only a
     * follower is in its data centre.
     */
    default boolean prefersLeader() {
      return false;
    }

    /** Takes a batch that contains the next event. */
    void onBatch(KeptBatch batch);

    /**
     * Takes note that the events from the next one up to a number will never arrive.
     *
     * @param count how many they are, which is 0 if duplicates have taken up all those numbers
     */
    void onMissed(StreamId stream, long last, long count);
  }

  private static final class Source {
    final Map<StreamId, StreamState> states = new HashMap<>();

    /** The streams of which it may have something for the destination. */
    final Set<StreamId> ahead = new LinkedHashSet<>();

    /** What the open request wants, without the streams of which a batch has been discarded. */
    final Map<StreamId, Want> wants = new HashMap<>();

    final PageMeter meter = new PageMeter();

    /** The memory that is borrowed for its latest page. */
    int extraBytes;

    Cursor cursor = Cursor.START;
    boolean complete;

    /** The open request, or 0. */
    long request;

    /** When the open request times out, or else when the next poll is due. */
    long dueMs = Long.MIN_VALUE;

    long sentMs;

    /** It adapts to the time that a page takes on a slow link. */
    long timeoutMs = TIMEOUT_MS;

    /** Whether the open request wants events that the keeper has announced. */
    boolean expecting;

    /** Whether a part of the awaited page had wanted events. */
    boolean progressed;

    /** The size of the parts of the awaited page so far. */
    long partBytes;

    /** Until when it is not trusted to deliver what it has announced. */
    long suspectUntilMs = Long.MIN_VALUE;

    /** Whether its last request has failed, so that no batch waits for what it has announced. */
    boolean failing;

    /** Whether it gets no request before the next merge. */
    boolean paused;

    boolean holds(StreamId stream, long number) {
      StreamState state = states.get(stream);
      return state != null && state.held().contains(number);
    }

    boolean hasAnnounced(KeptBatch batch) {
      StreamState state = states.get(batch.stream());
      return state != null && state.stable() >= batch.first();
    }
  }

  /**
   * Creates a reader.
   *
   * @param pacer reduces the wants of each request for a small device, or null
   */
  StreamReader(KeeperView view, Destination destination, @Nullable UnaryOperator<Read> pacer) {

    this.view = view;
    this.destination = destination;
    this.pacer = pacer;
    this.merger = new BatchMerger(destination);
  }

  /** Starts again at the destination's positions, which have moved back. */
  void rewind() {
    merger.clear();
    for (Source source : sources.values()) {
      source.states.keySet().stream().sorted().forEach(source.ahead::add);
      source.request = 0;
      source.paused = false;
      source.dueMs = Long.MIN_VALUE;
    }
  }

  void onDisconnected(PeerId peer) {
    sources.remove(peer);
  }

  /** Chooses the keeper to read from, and forgets the streams that the keepers have forgotten. */
  void tick(long nowMs, Consumer<StreamId> onForgotten) {
    sources.keySet().retainAll(view.keepers());
    PeerId nearest = view.nearest(nowMs);
    if (primary == null
        || !view.isInService(primary, nowMs)
        || !view.keepers().contains(primary)
        || (nearest != null && view.isRemote(primary) && !view.isRemote(nearest))) {
      primary = nearest;
    }
    KeeperView.Route route = destination.prefersLeader() ? view.route(nowMs) : null;
    if (route != null
        && (primary == null || view.isRemote(primary) || !view.isRemote(route.keeper()))
        && view.isInService(route.keeper(), nowMs)) {
      primary = route.keeper();
    }
    merge(null, nowMs);
    releaseUnusedMemory(nowMs);
    // A keeper that has been away for long takes a live stream for an old one.
    if (view.isMajority(completeKeepers())) {
      sources.values().stream()
          .flatMap(source -> source.states.values().stream())
          .filter(this::isForgotten)
          .map(StreamState::stream)
          .filter(this::isForgottenByAll)
          .distinct()
          .toList()
          .forEach(
              stream -> {
                sources.values().forEach(source -> source.states.remove(stream));
                active.remove(stream);
                onForgotten.accept(stream);
              });
    }
  }

  /** Returns the memory of processed pages that no further request follows. */
  private void releaseUnusedMemory(long nowMs) {
    if (destination.hasRoom() || destination.isInactive()) {
      sources.forEach(
          (keeper, source) -> {
            if (destination.isInactive() || !view.isReachable(keeper, nowMs)) {
              source.extraBytes = 0;
            }
          });
      view.config.memory().resize(borrowedBytes());
    }
  }

  private int borrowedBytes() {
    return sources.values().stream().mapToInt(source -> source.extraBytes).sum();
  }

  private boolean isForgottenByAll(StreamId stream) {
    return sources.values().stream()
        .map(source -> source.states.get(stream))
        .allMatch(state -> state == null || isForgotten(state));
  }

  /**
   * Such a stream may be missing from positions, so its expired events must not count as missed.
   */
  private boolean isForgotten(StreamState state) {
    Manifest manifest = view.manifest();
    return manifest != null && state.lastMs() < manifest.forgetBeforeMs(horizonMs);
  }

  /** Returns whether it has learned of all streams and their gaps since the last call. */
  boolean takeHasRead() {
    boolean result = hasRead;
    hasRead = false;
    return result;
  }

  /**
   * Returns whether a majority of the keepers has announced all its streams, and none of those
   * keepers can continue one.
   */
  boolean isCaughtUp() {
    List<PeerId> complete = completeKeepers();
    return view.isMajority(complete)
        && merger.isEmpty()
        && complete.stream().map(sources::get).noneMatch(this::hasNews);
  }

  /** Returns whether a keeper has announced an event that the destination lacks. */
  boolean isBehind() {
    return sources.values().stream()
        .flatMap(source -> source.ahead.stream().map(source.states::get))
        .anyMatch(
            state ->
                state != null
                    && !isForgotten(state)
                    && destination.next(state.stream()) <= state.stable());
  }

  private List<PeerId> completeKeepers() {
    return sources.entrySet().stream()
        .filter(entry -> entry.getValue().complete)
        .map(Map.Entry::getKey)
        .toList();
  }

  private boolean hasNews(Source source) {
    for (StreamId id : source.ahead) {
      StreamState state = source.states.get(id);
      long next = destination.next(id);
      if (state != null
          && !isForgotten(state)
          && (state.held().contains(next) || state.gone().contains(next))) {
        return true;
      }
    }
    return false;
  }

  void onHorizon(PeerId keeper, long keepersHorizonMs) {
    horizonsMs.keySet().retainAll(view.keepers());
    horizonsMs.put(keeper, keepersHorizonMs);
    horizonMs = Collections.max(horizonsMs.values());
  }

  /** Returns the time before which events have expired at some keeper. */
  long horizonMs() {
    return horizonMs;
  }

  /** Sends the requests that are due, if the destination has room. */
  void request(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (!destination.hasRoom()) {
      return;
    }
    primary = primary == null ? view.nearest(nowMs) : primary;
    for (PeerId keeper : view.keepers()) {
      Source source = sources.computeIfAbsent(keeper, same -> new Source());
      if (nowMs >= source.dueMs
          && !source.paused
          && view.isReachable(keeper, nowMs)
          && !view.hasEarlierTopic(keeper)) {
        request(keeper, source, WAIT_MS, nowMs, out);
      }
    }
  }

  /** Returns whether it has nothing to do until a keeper has news. */
  boolean isQuiet(long nowMs) {
    return borrowedBytes() == 0
        && (destination.isInactive()
            || (primary != null
                && view.isInService(primary, nowMs)
                && isCaughtUp()
                && completeKeepers().containsAll(view.inService(nowMs))));
  }

  /**
   * Returns the changes of a keeper that it has read, or {@link Cursor#START} if it does not read.
   */
  Cursor cursorAt(PeerId keeper) {
    Source source = sources.get(keeper);
    return source == null || destination.isInactive() ? Cursor.START : source.cursor;
  }

  /** Replaces all open requests with one that waits long, if it reads. */
  void suspend(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    sources.values().forEach(source -> source.request = 0);
    Source source = sources.get(primary);
    if (primary != null && source != null && !destination.isInactive()) {
      request(primary, source, Read.MAX_WAIT_MS, nowMs, out);
    }
  }

  /**
   * Polls all keepers again. The waiting request is replaced too, unless its response is arriving.
   */
  void resume(boolean isAnswered, long nowMs) {
    sources.forEach(
        (keeper, source) -> {
          // The keeper may have lost its right while the request was waiting.
          if (!isAnswered || view.config.trust().denialOf(keeper) != null) {
            source.request = 0;
          }
          source.sentMs = nowMs;
          source.dueMs = source.request == 0 ? nowMs : nowMs + source.timeoutMs;
        });
  }

  boolean awaits(PeerId from, DurableMessage.Response response) {
    return awaiting(from, response.client(), response.request()) != null;
  }

  private void request(
      PeerId keeper, Source source, long waitMs, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (source.request != 0) {
      source.request = 0;
      source.timeoutMs = TIMEOUTS.nextMs(source.timeoutMs);
      source.suspectUntilMs = nowMs + source.timeoutMs;
      source.failing = true;
    }
    boolean waits = keeper.equals(primary);
    SequencedSet<StreamId> streams = wantedFrom(source, waits ? null : sources.get(primary), nowMs);
    source.expecting = !streams.isEmpty();
    source.paused =
        source.expecting
            && merger.bytes() > MERGE_PAUSE_BYTES
            && merger.isAhead(streams.getFirst());
    if (source.paused) {
      return;
    }
    // A pacer divides its budget among the streams, so those without news would slow the others.
    if (waits && source.complete && streams.size() <= (pacer == null ? MAX_ACTIVE_STREAMS : 0)) {
      int term = currentTerm(source);
      active.stream()
          .filter(
              id ->
                  LogStream.termOf(id) <= term
                      && (LogStream.termOf(id) == 0 || source.states.containsKey(id)))
          .forEach(streams::add);
    }
    List<Want> wants =
        streams.stream().map(id -> new Want(id, merger.next(id), Batch.MAX_NUMBER)).toList();
    int extraBytes = source.meter.next(nowMs - source.sentMs, view.leastRoundTripMs(keeper));
    if (view.config.memory().resize(borrowedBytes() - source.extraBytes + extraBytes)) {
      source.extraBytes = extraBytes;
    }
    var full =
        new Read(
            view.client,
            ++lastRequest,
            0,
            false,
            source.cursor,
            wants,
            waits ? waitMs : 0,
            source.extraBytes);
    Read read = pacer == null ? full : pacer.apply(full);
    hasRead |= source.complete;
    source.request = read.request();
    source.wants.clear();
    read.wants().forEach(want -> source.wants.put(want.stream(), want));
    source.sentMs = nowMs;
    source.progressed = false;
    source.partBytes = 0;
    source.dueMs = nowMs + read.waitMs() + source.timeoutMs + 2 * view.roundTripMs(keeper);
    out.send(keeper, read);
  }

  /**
   * Returns the streams that a keeper can continue and the preferred one cannot, first those whose
   * next batch may be the oldest.
   */
  private SequencedSet<StreamId> wantedFrom(Source source, @Nullable Source preferred, long nowMs) {
    return outstandingAt(source).stream()
        .sorted(
            Comparator.<StreamState>comparingLong(state -> merger.watermarkMs(state.stream()))
                .thenComparingLong(StreamState::lastMs))
        .map(StreamState::stream)
        .filter(id -> !canContinue(preferred, id, merger.next(id), nowMs))
        .filter(id -> pacer == null || !merger.hasWaiting(id))
        .limit(Want.MAX_COUNT)
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /** Returns what a keeper can continue. It also passes on the gaps that it has announced. */
  private List<StreamState> outstandingAt(Source source) {
    List<StreamState> outstanding = new ArrayList<>();
    for (Iterator<StreamId> ids = source.ahead.iterator(); source.complete && ids.hasNext(); ) {
      StreamId id = ids.next();
      StreamState state = source.states.get(id);
      long next = destination.next(id);
      if (state == null
          || isForgotten(state)
          || next > Math.max(state.stable(), highestOf(state))) {
        ids.remove();
        continue;
      }
      if (state.gone().contains(next) && !merger.hasWaiting(id)) {
        long last = state.gone().runEnd(next);
        destination.onMissed(id, last, state.duplicates().all().eventsIn(next, last));
      }
      if (state.held().contains(merger.next(id))) {
        outstanding.add(state);
      }
    }
    int term = currentTerm(source);
    outstanding.removeIf(state -> LogStream.termOf(state.stream()) > term);
    return outstanding;
  }

  /**
   * Returns the lowest term with unread events. A keeper announces the end of a closed stream no
   * later than the next stream.
   */
  private int currentTerm(Source source) {
    int term = Integer.MAX_VALUE;
    for (StreamId id : source.ahead) {
      StreamState state = source.states.get(id);
      if (LogStream.termOf(id) < term
          && state != null
          && !isForgotten(state)
          && destination.next(id) <= state.stable()) {
        term = LogStream.termOf(id);
      }
    }
    return term;
  }

  /** Returns why it cannot continue, or null. */
  @Nullable String conflict() {
    return chain.conflict();
  }

  private static long highestOf(StreamState state) {
    return Math.max(state.held().highest(), state.gone().highest());
  }

  private static boolean canContinue(
      @Nullable Source source, StreamId stream, long next, long nowMs) {
    if (source == null || nowMs < source.suspectUntilMs) {
      return false;
    }
    StreamState state = source.states.get(stream);
    return state == null ? !source.complete : state.held().contains(next);
  }

  /** Returns the keeper whose open request a response answers, or null. */
  private @Nullable Source awaiting(PeerId from, long client, long request) {
    Source source = sources.get(from);
    return source != null
            && view.manifest() != null
            && client == view.client
            && request != 0
            && request == source.request
        ? source
        : null;
  }

  /** Verifies the batches of the next response, without using the destination. */
  void prepare(PeerId from, long client, long request, List<Bytes> encoded) {
    prepared = null;
    if (awaiting(from, client, request) != null) {
      prepared = new Prepared(encoded, verify(encoded));
    }
  }

  /** Decodes batches. Returns null if one is invalid. */
  @Nullable List<KeptBatch> verify(List<Bytes> encoded) {
    Prepared known = prepared;
    prepared = null;
    // Keepers apply the publisher list when they accept a batch. It may have changed since.
    return known != null && known.encoded.equals(encoded)
        ? known.batches
        : SignedBatches.verify(
            view.config.topic(), encoded, author -> true, view.config.isSigned());
  }

  void onPart(PeerId from, PagePart part, long nowMs) {
    Source source = awaiting(from, part.client(), part.request());
    if (source == null) {
      return;
    }
    // Without a limit, a keeper could send parts although the destination has no room.
    source.partBytes += part.batches().stream().mapToLong(Bytes::size).sum();
    if (source.partBytes <= Envelope.MAX_BYTES + source.extraBytes
        && receive(source, part.batches(), nowMs)) {
      source.progressed = true;
      source.failing = false;
      source.dueMs = Math.max(source.dueMs, nowMs + source.timeoutMs);
      merge(from, nowMs);
    }
  }

  void onPage(PeerId from, Page page, long nowMs) {
    Source source = awaiting(from, page.client(), page.request());
    if (source == null) {
      return;
    }
    source.request = 0;
    if (!page.batches().isEmpty()) {
      source.timeoutMs = TIMEOUTS.nextMs(nowMs - source.sentMs);
    }
    boolean progressed = receive(source, page.batches(), nowMs) || source.progressed;
    source.failing = page.batches().isEmpty() ? source.expecting : !progressed;
    if (source.failing) {
      source.suspectUntilMs = nowMs + 2 * TIMEOUT_MS;
    }
    // The batches that were announced earlier need not wait for the streams that are announced now.
    merge(from, nowMs);
    onHorizon(from, page.changes().horizonMs());
    onChanges(source, page.changes());
    merge(from, nowMs);
    boolean continues = from.equals(primary) ? !source.failing : progressed && page.truncated();
    source.dueMs = continues || !source.complete ? nowMs : nowMs + POLL_MS;
  }

  private void onChanges(Source source, Changes changes) {
    if (changes.cursor().incarnation() != source.cursor.incarnation()) {
      source.states.clear();
    }
    source.cursor = changes.cursor();
    source.complete = changes.complete();
    for (StreamState state : changes.streams()) {
      if (source.states.size() < 2 * DurableMessage.MAX_STREAMS
          || source.states.containsKey(state.stream())) {
        StreamState before = source.states.put(state.stream(), state);
        if (before != null && before.stable() < state.stable() && view.isLoneKeeper()) {
          chain.onGrown(state.stream(), state.stable());
        }
        source.ahead.add(state.stream());
      }
    }
  }

  /** Passes batches to the merger, and returns whether the keeper has sent any that was wanted. */
  private boolean receive(Source source, List<Bytes> encoded, long nowMs) {
    List<KeptBatch> batches = verify(encoded);
    if (batches == null || batches.isEmpty()) {
      return false;
    }
    boolean progressed = false;
    for (KeptBatch batch : batches) {
      Want want = source.wants.get(batch.stream());
      if (want != null
          && batch.contains(merger.next(batch.stream()))
          && chain.extend(batch)
          && merger.add(batch, nowMs)) {
        progressed = true;
        source.meter.add(batch.size(), batch.count());
        active.addLast(batch.stream());
        if (active.size() > MAX_ACTIVE_STREAMS) {
          active.removeFirst();
        }
      }
      // Another keeper may have been faster, which is no fault of this one.
      progressed |= want != null && batch.contains(want.first());
    }
    // A page is sorted, so the wanted batches that have not arrived are no older than its last.
    for (Want want : source.wants.values()) {
      long next = merger.next(want.stream());
      if (next <= want.last() && source.holds(want.stream(), next)) {
        merger.raiseWatermark(want.stream(), batches.getLast().timeMs());
      }
    }
    return progressed;
  }

  /**
   * Delivers the batches that no announced batch can precede. Only working keepers count, so that
   * events without an available copy block no other stream.
   *
   * @param sender a keeper that has just responded, or null
   */
  private void merge(@Nullable PeerId sender, long nowMs) {
    if (merger.isEmpty()) {
      return;
    }
    List<Source> working = new ArrayList<>();
    Set<StreamId> outstanding = new LinkedHashSet<>();
    sources.forEach(
        (keeper, source) -> {
          source.paused = false;
          if (source.complete
              && !source.failing
              && (keeper.equals(sender) || view.isInService(keeper, nowMs))) {
            working.add(source);
            outstandingAt(source).forEach(state -> outstanding.add(state.stream()));
          }
        });
    merger.release(
        outstanding, batch -> working.stream().anyMatch(source -> source.hasAnnounced(batch)));
    if (pacer == null) {
      merger.trim(
          MAX_MERGE_BYTES + borrowedBytes(),
          id -> sources.values().forEach(one -> one.wants.remove(id)));
    } else {
      merger.flush(MAX_PACED_MERGE_BYTES, nowMs - MAX_PACED_MERGE_MS);
    }
  }
}
