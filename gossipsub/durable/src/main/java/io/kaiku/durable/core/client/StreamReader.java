package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.SignedBatches;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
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
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Pulls the stable events of all streams from the keepers, each stream in order. It does the same
 * when it has caught up, so there is no switch from replay to live delivery.
 *
 * <p>It reads from the nearest keeper, and polls the others once a second. A stream that the
 * nearest one cannot continue is read from one that can, so a keeper that lags or withholds only
 * causes a delay.
 */
final class StreamReader {
  private static final long WAIT_MS = 2_000;
  private static final long POLL_MS = 1_000;
  private static final long TIMEOUT_MS = 3_000;
  private static final long MAX_TIMEOUT_MS = 48_000;

  /**
   * The most streams that are wanted although they have no known news. That saves a round trip for
   * their next batch.
   */
  private static final int MAX_ACTIVE_STREAMS = 32;

  private final ClientConfig config;
  private final KeeperView view;
  private final Destination destination;
  private final Map<PeerId, Source> sources = new LinkedHashMap<>();
  private final SequencedSet<StreamId> active = new LinkedHashSet<>();
  private @Nullable PeerId primary;
  private long lastRequest;
  private long horizonMs;
  private boolean hasRead;

  /** Takes the events. Each call moves its position in the stream beyond them. */
  interface Destination {

    /** Returns the number of the next event that it needs of a stream. */
    long next(StreamId stream);

    boolean hasRoom();

    /** Takes a batch that contains the next event. */
    void onBatch(Batch batch);

    /** Takes note that the events from the next one up to a number will never arrive. */
    void onMissed(StreamId stream, long last);
  }

  private static final class Source {
    final Map<StreamId, StreamState> states = new HashMap<>();

    /** The streams of which it may have something for the destination. */
    final Set<StreamId> ahead = new LinkedHashSet<>();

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

    /** Whether a part of the awaited page has moved a position. */
    boolean progressed;

    /** The size of the parts of the awaited page so far. */
    long partBytes;

    /** Until when it is not trusted to deliver what it has announced. */
    long suspectUntilMs = Long.MIN_VALUE;
  }

  StreamReader(ClientConfig config, KeeperView view, Destination destination) {
    this.config = config;
    this.view = view;
    this.destination = destination;
  }

  /** Starts again at the destination's positions, which have moved back. */
  void rewind() {
    for (Source source : sources.values()) {
      source.states.keySet().stream().sorted().forEach(source.ahead::add);
      source.request = 0;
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
        && complete.stream().map(sources::get).noneMatch(this::hasNews);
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

  void onHorizon(long keepersHorizonMs) {
    horizonMs = Math.max(horizonMs, keepersHorizonMs);
  }

  /** Sends the requests that are due, if the destination has room. */
  void request(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (!destination.hasRoom()) {
      return;
    }
    primary = primary == null ? view.nearest(nowMs) : primary;
    for (PeerId keeper : view.keepers()) {
      Source source = sources.computeIfAbsent(keeper, same -> new Source());
      if (nowMs >= source.dueMs && view.isReachable(keeper, nowMs)) {
        if (source.request != 0) {
          source.timeoutMs = Math.min(MAX_TIMEOUT_MS, 2 * source.timeoutMs);
          source.suspectUntilMs = nowMs + source.timeoutMs;
        }
        source.sentMs = nowMs;
        source.progressed = false;
        source.partBytes = 0;
        boolean waits = keeper.equals(primary);
        List<Want> wants = wantsFrom(source, waits ? null : sources.get(primary), nowMs);
        source.expecting = !wants.isEmpty();
        hasRead |= source.complete;
        if (waits && wants.isEmpty() && source.complete) {
          active.forEach(
              stream -> wants.add(new Want(stream, destination.next(stream), Batch.MAX_NUMBER)));
        }
        source.request = ++lastRequest;
        source.dueMs =
            nowMs + (waits ? WAIT_MS : 0) + source.timeoutMs + 2 * view.roundTripMs(keeper);
        out.send(
            keeper,
            new Read(
                view.client, source.request, 0, false, source.cursor, wants, waits ? WAIT_MS : 0));
      }
    }
  }

  /**
   * Returns what a keeper can continue and the preferred one cannot. It also passes on the gaps
   * that it has announced.
   */
  private List<Want> wantsFrom(Source source, @Nullable Source preferred, long nowMs) {
    List<StreamState> behind = new ArrayList<>();
    for (Iterator<StreamId> ids = source.ahead.iterator(); source.complete && ids.hasNext(); ) {
      StreamId id = ids.next();
      StreamState state = source.states.get(id);
      if (state == null || isForgotten(state)) {
        ids.remove();
        continue;
      }
      if (state.gone().contains(destination.next(id))) {
        destination.onMissed(id, state.gone().runEnd(destination.next(id)));
      }
      long next = destination.next(id);
      if (next > Math.max(state.held().highest(), state.gone().highest())) {
        ids.remove();
      } else if (state.held().contains(next) && !canContinue(preferred, id, next, nowMs)) {
        behind.add(state);
      }
    }
    return behind.stream()
        .sorted(Comparator.comparingLong(StreamState::lastMs))
        .limit(Want.MAX_COUNT)
        .map(state -> new Want(state.stream(), destination.next(state.stream()), Batch.MAX_NUMBER))
        .collect(Collectors.toCollection(ArrayList::new));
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

  void onPart(PeerId from, PagePart part, long nowMs) {
    Source source = awaiting(from, part.client(), part.request());
    if (source == null) {
      return;
    }
    // Without a limit, a keeper could send parts although the destination has no room.
    source.partBytes += part.batches().stream().mapToLong(Bytes::size).sum();
    if (source.partBytes <= Envelope.MAX_BYTES && deliver(part.batches())) {
      source.progressed = true;
      source.dueMs = Math.max(source.dueMs, nowMs + source.timeoutMs);
    }
  }

  void onPage(PeerId from, Page page, long nowMs) {
    Source source = awaiting(from, page.client(), page.request());
    if (source == null) {
      return;
    }
    Changes changes = page.changes();
    if (changes.cursor().incarnation() != source.cursor.incarnation()) {
      source.states.clear();
    }
    source.request = 0;
    if (!page.batches().isEmpty()) {
      source.timeoutMs = Math.clamp(2 * (nowMs - source.sentMs), TIMEOUT_MS, MAX_TIMEOUT_MS);
    }
    source.cursor = changes.cursor();
    source.complete = changes.complete();
    onHorizon(changes.horizonMs());
    for (StreamState state : changes.streams()) {
      if (source.states.size() < 2 * DurableMessage.MAX_STREAMS
          || source.states.containsKey(state.stream())) {
        source.states.put(state.stream(), state);
        source.ahead.add(state.stream());
      }
    }
    boolean progressed = deliver(page.batches()) || source.progressed;
    boolean withheld = source.expecting && page.batches().isEmpty();
    boolean useless = withheld || (!progressed && !page.batches().isEmpty());
    if (useless) {
      source.suspectUntilMs = nowMs + 2 * TIMEOUT_MS;
    }
    boolean continues = from.equals(primary) ? !useless : progressed && page.truncated();
    source.dueMs = continues || !source.complete ? nowMs : nowMs + POLL_MS;
  }

  /** Returns whether a position has moved. */
  private boolean deliver(List<Bytes> encoded) {
    // Keepers apply the publisher list when they accept a batch. It may have changed since.
    List<Batch> batches =
        SignedBatches.verify(config.topic(), encoded, author -> true, config.isSigned());
    boolean progressed = false;
    for (Batch batch : batches == null ? List.<Batch>of() : batches) {
      long next = destination.next(batch.stream());
      if (batch.first() <= next && next <= batch.last()) {
        destination.onBatch(batch);
        progressed = true;
        active.addLast(batch.stream());
        if (active.size() > MAX_ACTIVE_STREAMS) {
          active.removeFirst();
        }
      }
    }
    return progressed;
  }
}
