package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.RowReader;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.DurableMessage.GetRow;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.TableExtent;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads a table from its oldest row on, and then follows its changes. The events that {@linkplain
 * KeptBatch#setsRow set a row} give the table's exact state once the end is reached.
 *
 * <p>It loads the table again if it would miss an event, or if the keepers have lost one that it
 * has read. A restore ends the connections of its keepers, so only then does it compare its place
 * with theirs. An idle follower therefore causes no barriers.
 */
public final class TableFollower
    implements Machine<Replay.Demand, DurableMessage, Tick, TableFollower.Event> {

  private static final long RETRY_MS = 1_000;

  /** The time without a page after which it counts as stuck at a missing record. */
  private static final long STUCK_MS = 30_000;

  private final KeeperView view;
  private final List<Event> events = new ArrayList<>();
  private @Nullable Load load;
  private long demand;
  private boolean hasStarted;
  private boolean hasEnded;
  private long startedMs;

  /** The open request for the table's extent, or 0; when it is repeated; and its last refusal. */
  private long request = 1;

  private long lastRequest = 1;
  private long requestDueMs = Long.MIN_VALUE;
  private int attempts;
  private @Nullable Refusal refusal;

  /** The last event that was read when that request was first sent. */
  private @Nullable EventRef readBefore;

  private @Nullable Leadership leader;
  private boolean hasLoaded;
  private boolean isCurrent;
  private long servedMs;
  private long progressMs;
  private String problem = "";

  /** An output. */
  public sealed interface Event {}

  /** The rows that follow replace all earlier ones, as soon as {@link Current} arrives. */
  public record Loading(TableExtent extent) implements Event {}

  /** The events of a record, from an index on. */
  public record Rows(KeptBatch record, int fromIndex) implements Event {}

  /** It has all writes that were acknowledged before it began to load, or was last cut off. */
  public record Current() implements Event {}

  /** It cannot know whether it has the latest writes. */
  public record CutOff(String cause) implements Event {}

  /** It has ended. */
  public record Failed(CatalogueReply.Outcome outcome, String cause) implements Event {}

  /** One pass over the log. */
  private final class Load implements StreamReader.Destination {
    final StreamReader reader = new StreamReader(view, this, null);
    final TableExtent start;
    final Map<StreamId, Long> position = new HashMap<>();
    @Nullable EventRef last;

    /** The event up to which it must read to be current, or null. */
    @Nullable EventRef end;

    boolean isBroken;

    Load(TableExtent start) {
      this.start = start;
      this.end = start.end();
    }

    @Override
    public long next(StreamId stream) {
      Long read = position.get(stream);
      if (read != null) {
        return read + 1;
      }
      return start.end() != null
              && LogStream.termOf(stream) <= LogStream.termOf(start.end().stream())
          ? Math.max(1, start.firstOffset() - LogStream.offsetOf(stream, 0))
          : 1;
    }

    @Override
    public boolean hasRoom() {
      return demand > 0 && !isBroken;
    }

    /** Views that start together spread their loads over the keepers. */
    @Override
    public boolean prefersLeader() {
      return isCurrent;
    }

    @Override
    public void onBatch(KeptBatch record) {
      long number = next(record.stream());
      long expected = last == null ? start.firstOffset() : last.offset() + 1;
      isBroken |= LogStream.offsetOf(record.stream(), number) != expected;
      position.put(record.stream(), record.last());
      if (!isBroken) {
        last = new EventRef(record.stream(), record.last());
        demand -= record.size();
        events.add(new Rows(record, (int) (number - record.first())));
      }
    }

    @Override
    public void onMissed(StreamId stream, long lastMissed, long count) {
      position.put(stream, lastMissed);
      isBroken = true;
    }

    boolean hasReached(@Nullable EventRef event) {
      return event == null || next(event.stream()) > event.number();
    }
  }

  /** Creates a follower of the own site, or of the site that takes this peer's writes. */
  public TableFollower(ClientConfig config, boolean readsAtWriter) {
    this.view = new KeeperView(config, readsAtWriter);
  }

  @Override
  public void handle(
      In<Replay.Demand, DurableMessage, Tick> in,
      long nowMs,
      Outbox<DurableMessage, Tick, Event> out) {
    if (hasEnded) {
      return;
    }
    view.observe(in, nowMs, out);
    if (in instanceof In.Do(Replay.Demand more)) {
      demand += Math.min(more.bytes(), Long.MAX_VALUE - Math.max(0, demand));
    }
    if (in instanceof In.Fired || (in instanceof In.Do && !hasStarted)) {
      startedMs = hasStarted ? startedMs : nowMs;
      hasStarted = true;
      out.after(Tick.INTERVAL_MS, Tick.TICK);
      view.tick(nowMs, out);
    }
    dispatch(in, nowMs);
    if (load != null && (load.isBroken || load.reader.conflict() != null || isOfOtherTopic(load))) {
      drop(nowMs + RETRY_MS);
    }
    KeeperView.Route route = view.route(nowMs);
    if (!Objects.equals(leader, route == null ? null : route.leader())) {
      leader = route == null ? null : route.leader();
      verify();
    }
    if (route != null && request != 0 && nowMs >= requestDueMs) {
      List<PeerId> others = attempts++ % 2 == 0 ? List.of() : view.inService(nowMs);
      requestDueMs = nowMs + RETRY_MS;
      out.send(
          others.isEmpty() ? route.keeper() : others.get(attempts / 2 % others.size()),
          new GetRow(view.client, request, "", null));
    }
    if (load != null) {
      load.reader.request(nowMs, out);
    }
    if (hasStarted) {
      report(route != null, nowMs);
    }
    events.forEach(out::emit);
    events.clear();
  }

  private void dispatch(In<Replay.Demand, DurableMessage, Tick> in, long nowMs) {
    switch (in) {
      case In.Received(PeerId from, FoundRow response)
          when counts(from, response) && response.request() == request ->
          onExtent(response.table());
      case In.Received(PeerId from, Refused response) when counts(from, response) -> {
        refusal = response.refusal();
        // A majority decides on the right to read, and the leader's response stands for it.
        if (refusal.isDenial() && request == 0) {
          verify();
        } else if (refusal.isDenial() && response.request() == request && attempts % 2 == 1) {
          fail(nowMs);
        }
      }
      case In.Received(PeerId from, Page page) when load != null ->
          load.reader.onPage(from, page, nowMs);
      case In.Received(PeerId from, PagePart part) when load != null -> {
        progressMs = nowMs;
        load.reader.onPart(from, part, nowMs);
      }
      case In.PeerDown(PeerId peer) when load != null && view.keepers().contains(peer) -> {
        load.reader.onDisconnected(peer);
        verify();
      }
      case In.Fired(Tick tick) when load != null -> load.reader.tick(nowMs, stream -> {});
      default -> {}
    }
  }

  private boolean counts(PeerId from, DurableMessage.Response response) {
    return response.client() == view.client
        && view.keepers().contains(from)
        && !view.hasEarlierTopic(from);
  }

  private boolean isOfOtherTopic(Load current) {
    Manifest manifest = view.manifest();
    return manifest != null && manifest.topicId() != current.start.topicId();
  }

  private void drop(long notBeforeMs) {
    load = null;
    verify();
    requestDueMs = notBeforeMs;
  }

  /** Requests the extent anew, so that the response is later than all that has been read. */
  private void verify() {
    request = ++lastRequest;
    requestDueMs = Long.MIN_VALUE;
    attempts = 0;
    readBefore = load == null ? null : load.last == null ? load.start.end() : load.last;
  }

  private void onExtent(TableExtent extent) {
    request = 0;
    refusal = null;
    if (load != null
        && extent.topicId() == load.start.topicId()
        && precedes(readBefore, extent.end())) {
      load.end = extent.end();
      return;
    }
    load = new Load(extent);
    isCurrent = false;
    events.add(new Loading(extent));
  }

  /** A later stream shows by its first offset whether it continues the event. */
  private static boolean precedes(@Nullable EventRef event, @Nullable EventRef end) {
    if (event == null || end == null) {
      return event == null;
    }
    return event.stream().equals(end.stream())
        ? event.number() <= end.number()
        : LogStream.termOf(event.stream()) < LogStream.termOf(end.stream())
            && event.offset() <= LogStream.offsetOf(end.stream(), 0);
  }

  private void report(boolean hasLeader, long nowMs) {
    Manifest manifest = view.manifest();
    if (load == null
        || demand <= 0
        || !events.isEmpty()
        || !hasLeader
        || (load.hasReached(load.end) && !load.reader.isBehind())) {
      progressMs = nowMs;
    }
    Refusal obstacle =
        nowMs - progressMs > STUCK_MS
            ? Refusal.ROW_MISSING
            : manifest == null ? null : manifest.site().refusal();
    refusal = obstacle == null ? refusal : obstacle;
    if (manifest != null && manifest.table() == null) {
      refusal = Refusal.NO_TABLE;
      fail(nowMs);
    } else if (load != null
        && request == 0
        && obstacle == null
        && hasLeader
        && !view.isAbsent(nowMs)) {
      servedMs = nowMs;
      if (!isCurrent && load.hasReached(load.end)) {
        isCurrent = true;
        hasLoaded = true;
        refusal = null;
        problem = "";
        events.add(new Current());
      }
    } else if (!hasLoaded) {
      if (nowMs - Math.max(startedMs, servedMs)
          > KeeperView.PATIENCE_MS - view.impatienceMs(nowMs)) {
        fail(nowMs);
      }
    } else if ((load == null || !hasLeader || nowMs - servedMs > 2 * RETRY_MS)
        && problem.isEmpty()) {
      isCurrent = false;
      problem =
          hasLeader && load == null
              ? "it has missed changes, and loads the table again"
              : RowReader.failureOf(view, refusal, nowMs).cause();
      events.add(new CutOff(problem));
    }
  }

  private void fail(long nowMs) {
    if (!hasEnded) {
      hasEnded = true;
      RequestEvent.Failed<?> failure = RowReader.failureOf(view, refusal, nowMs);
      events.add(new Failed(failure.outcome(), failure.cause()));
    }
  }
}
