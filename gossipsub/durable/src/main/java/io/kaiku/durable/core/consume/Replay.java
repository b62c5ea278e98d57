package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Diagnosis;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads a topic from a time onwards. It leaves no state at the keepers. One keeper is enough to
 * read, but the end is confirmed only when the keepers that have not reported it could not have
 * acknowledged an event on their own.
 */
public final class Replay implements Machine<Replay.Demand, DurableMessage, Tick, Replay.Event> {

  /** How long it waits for a majority to report the end, if fewer keepers confirm it. */
  private static final long END_WAIT_MS = 2_000;

  /** How long a replay that has an end waits for its next event. */
  private static final long MAX_OUTAGE_MS = 60_000;

  private static final long START_REQUEST = 0;
  private static final long END_REQUEST = 1;

  private final KeeperView view;
  private final StreamReader reader;
  private final StartPoint start;
  private final boolean follows;
  private final Map<StreamId, Long> position = new HashMap<>();

  /** The last event of each stream whose end has not been reached. */
  private final Map<StreamId, Long> end = new LinkedHashMap<>();

  private final Set<PeerId> reportedEnd = new HashSet<>();
  private final Set<PeerId> denying = new HashSet<>();
  private Refusal denial = Refusal.DENIED;
  private final List<Event> events = new ArrayList<>();
  private long demand;
  private long progressMs;
  private long startedMs;
  private long endKnownMs = Long.MAX_VALUE;
  private boolean started;
  private boolean located;
  private boolean startsBeyondEnd;
  private boolean ended;

  /** Whether this step has come closer to the end. */
  private boolean progressed;

  /**
   * Allows this many more bytes of batches, and starts the replay the first time. A page from each
   * keeper can exceed it.
   */
  public record Demand(long bytes) {}

  /** An output, in the order of its stream. */
  public sealed interface Event {}

  /**
   * The events of a batch, from an index on. The caller skips its {@linkplain KeptBatch#isDuplicate
   * duplicates}.
   */
  public record Events(KeptBatch batch, int fromIndex) implements Event {}

  /** Records of a topic on Kafka. */
  public record Records(List<StoredEvent> events) implements Event {}

  /**
   * Events that have expired, were given up, or exist only in the claim of their publisher. Those
   * that expired before the replay found its start are not reported.
   *
   * @param count excludes the numbers that duplicates had taken up
   */
  public record Missed(StreamId stream, long first, long last, long count) implements Event {
    /** Creates a range without duplicates. */
    public Missed(StreamId stream, long first, long last) {
      this(stream, first, last, last - first + 1);
    }
  }

  /** Events of other sites that had expired before this site could import them. */
  public record NotImported(long count) implements Event {}

  /** The replay has ended, after all events that were stable when it began. */
  public record Completed() implements Event {}

  /** The replay has ended, because it cannot work. */
  public record Failed(String cause, boolean isDenied) implements Event {
    /** Creates a failure whose cause is not an access list. */
    public Failed(String cause) {
      this(cause, false);
    }
  }

  /**
   * Creates a replay.
   *
   * @param follows whether it goes on with new events instead of completing
   */
  public Replay(ClientConfig config, StartPoint start, boolean follows) {
    this.view = new KeeperView(config);
    this.reader = new StreamReader(view, new Output(), null);
    this.start = start;
    this.follows = follows;
  }

  @Override
  public void handle(
      In<Demand, DurableMessage, Tick> in, long nowMs, Outbox<DurableMessage, Tick, Event> out) {
    if (ended) {
      return;
    }
    view.observe(in, nowMs, out);
    switch (in) {
      case In.Do(Demand more) ->
          demand += Math.min(more.bytes, Long.MAX_VALUE - Math.max(0, demand));
      case In.Received(PeerId from, Description response) -> locate(from, nowMs, out);
      case In.Received(PeerId from, Page page) -> reader.onPage(from, page, nowMs);
      case In.Received(PeerId from, PagePart part) -> reader.onPart(from, part, nowMs);
      case In.Received(PeerId from, DurableMessage.Response response)
          when response.client() == view.client && view.keepers().contains(from) -> {
        if (response instanceof Located place) {
          onLocated(from, place, nowMs);
        } else if (response instanceof Refused refused && refused.refusal().isDenial()) {
          denying.add(from);
          denial = refused.refusal();
        } else if (response instanceof Refused refused) {
          startsBeyondEnd |= refused.refusal() == Refusal.BEYOND_END;
        }
      }
      case In.PeerDown(PeerId peer) -> reader.onDisconnected(peer);
      default -> {}
    }
    if (in instanceof In.Fired || (in instanceof In.Do && !started)) {
      tick(nowMs, out);
    }
    if (located) {
      reader.request(nowMs, out);
    }
    if (located && (progressed || demand <= 0)) {
      progressMs = nowMs;
    }
    progressed = false;
    events.forEach(out::emit);
    events.clear();
    Event last = conclusion(nowMs);
    if (last != null) {
      ended = true;
      out.emit(last);
    }
  }

  private void tick(long nowMs, Outbox<DurableMessage, Tick, Event> out) {
    out.after(Tick.INTERVAL_MS, Tick.TICK);
    view.tick(nowMs, out);
    reader.tick(
        nowMs,
        stream -> {
          position.remove(stream);
          end.remove(stream);
        });
    if (!started) {
      startedMs = nowMs;
      progressMs = nowMs;
    }
    started = true;
  }

  private long nextOf(StreamId stream) {
    return position.getOrDefault(stream, 0L) + 1;
  }

  private void skip(StreamId stream, long last, long count) {
    if (count > 0) {
      events.add(new Missed(stream, nextOf(stream), last, count));
    }
    advance(stream, last);
  }

  private void advance(StreamId stream, long last) {
    progressed |= end.containsKey(stream) || (view.isOrdered() && reportedEnd.isEmpty());
    position.put(stream, last);
  }

  /** Asks a keeper that has just responded for the start and the end, until they are known. */
  private void locate(PeerId keeper, long nowMs, Outbox<DurableMessage, Tick, Event> out) {
    if (view.keepers().contains(keeper) && !view.hasEarlierTopic(keeper)) {
      if (!located) {
        out.send(keeper, new Locate(view.client, START_REQUEST, "", start));
      }
      if (!follows && nowMs < endKnownMs && !reportedEnd.contains(keeper)) {
        out.send(
            keeper,
            new Locate(view.client, END_REQUEST, "", StartPoint.atTime(SubscriptionChange.NOW)));
      }
    }
  }

  private void onLocated(PeerId from, Located response, long nowMs) {
    if (response.request() == START_REQUEST && !located) {
      located = true;
      position.putAll(response.position());
    } else if (response.request() == END_REQUEST && nowMs < endKnownMs && reportedEnd.add(from)) {
      response.position().forEach((stream, last) -> end.merge(stream, last, Math::max));
      Manifest manifest = view.manifest();
      if (manifest != null && manifest.isOrdered() && response.version() >= manifest.version()) {
        endKnownMs = nowMs; // The keeper has waited for a barrier.
      } else if (manifest != null && !manifest.canBeMetWithout(reportedEnd)) {
        endKnownMs =
            view.isMajority(reportedEnd) ? nowMs : Math.min(endKnownMs, nowMs + END_WAIT_MS);
      }
    }
  }

  /** Returns the last event if the replay ends now, or null. */
  private @Nullable Event conclusion(long nowMs) {
    if (!denying.isEmpty() && view.blocksMajority(denying)) {
      return new Failed("the keepers refuse, because " + denial.text(), true);
    }
    String conflict = reader.conflict();
    if (conflict != null) {
      return new Failed(conflict);
    }
    if (startsBeyondEnd || (start.offset() > 0 && view.manifest() != null && !view.isOrdered())) {
      return new Failed((startsBeyondEnd ? Refusal.BEYOND_END : Refusal.NO_OFFSETS).text());
    }
    long silenceMs = started ? nowMs - progressMs : 0;
    if (!located && silenceMs > KeeperView.PATIENCE_MS - view.impatienceMs(nowMs)) {
      return denying.isEmpty()
          ? new Failed(Diagnosis.explain(view, nowMs))
          : new Failed("a keeper refuses, because " + denial.text(), true);
    }
    if (!located || follows) {
      return null;
    }
    end.entrySet().removeIf(last -> nextOf(last.getKey()) > last.getValue());
    if (!end.isEmpty()) {
      return silenceMs > MAX_OUTAGE_MS
          ? unavailable(
              Collections.min(end.keySet(), Comparator.comparingInt(LogStream::termOf)), nowMs)
          : null;
    }
    if (nowMs >= endKnownMs) {
      return new Completed();
    }
    boolean hasWaited =
        reportedEnd.isEmpty()
            ? silenceMs > (view.isOrdered() ? KeeperView.PATIENCE_MS : MAX_OUTAGE_MS)
            : nowMs - startedMs > KeeperView.PATIENCE_MS;
    return endKnownMs == Long.MAX_VALUE && hasWaited
        ? new Failed(
            "its end is unconfirmed, because the keepers that have not responded may hold further"
                + " events: "
                + Diagnosis.explain(view, nowMs))
        : null;
  }

  private Failed unavailable(StreamId stream, long nowMs) {
    return new Failed(
        "its next events are unavailable, beginning with "
            + (LogStream.termOf(stream) > 0
                ? "offset " + LogStream.offsetOf(stream, nextOf(stream))
                : "event " + nextOf(stream) + " of publisher " + stream.author())
            + " (if no copy is left, kaiku store give-up skips them): "
            + Diagnosis.explain(view, nowMs));
  }

  private final class Output implements StreamReader.Destination {
    @Override
    public long next(StreamId stream) {
      return nextOf(stream);
    }

    @Override
    public boolean hasRoom() {
      return demand > 0;
    }

    @Override
    public void onBatch(KeptBatch batch) {
      Lineage lineage = batch.lineage();
      if (lineage != null
          && next(batch.stream()) == batch.first()
          && lineage.missed(OriginFilter.ALL) > 0) {
        events.add(new NotImported(lineage.missed(OriginFilter.ALL)));
      }
      events.add(new Events(batch, (int) (next(batch.stream()) - batch.first())));
      demand -= batch.size();
      advance(batch.stream(), batch.last());
    }

    @Override
    public void onMissed(StreamId stream, long last, long count) {
      skip(stream, last, count);
    }
  }
}
