package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads single rows of a table. It asks the leader, whose barrier needs no further hop. Any member
 * can respond, so a request that is refused or not answered in time goes to the next one.
 */
public final class RowReader
    implements Machine<RowReader.Get, DurableMessage, RowReader.Timer, RowReader.Event> {

  /** The most requests without a response. Keepers drop those beyond 512 for each peer. */
  private static final int MAX_OPEN = 128;

  /** The time without requests after which it stops probing the keepers. */
  private static final long IDLE_MS = 60_000;

  /** The pauses after refusals that pass, such as that for a write which is being imported. */
  private static final Backoff PAUSES = new Backoff(2, 500);

  private final KeeperView view;
  private final Deque<Request> queued = new ArrayDeque<>();
  private final Map<Long, Request> open = new LinkedHashMap<>();
  private long busyMs;
  private boolean isTicking;
  private long retryDueMs = Long.MAX_VALUE;

  /**
   * Reads a row; see {@link DurableMessage.GetRow}.
   *
   * @param token identifies the result; positive, and not used before
   */
  public record Get(long token, String key, @Nullable EventVersion after) {}

  /** A timer. */
  public enum Timer {
    TICK,
    RETRY
  }

  /** An output. */
  public sealed interface Event {}

  /** The only result of a {@link Get}. It follows within ten seconds. */
  public record Result(long token, RequestEvent<FoundRow> result) implements Event {}

  /** Nothing has been requested for a minute, so the reader can be discarded. */
  public record Idle() implements Event {}

  private static final class Request {
    final Get get;
    final long deadlineMs;
    long dueMs = Long.MIN_VALUE;
    long pauseMs;
    int attempts;
    @Nullable Refusal refusal;

    Request(Get get, long deadlineMs) {
      this.get = get;
      this.deadlineMs = deadlineMs;
    }
  }

  /** Creates a reader of the own site, or of the site that takes this peer's writes. */
  public RowReader(ClientConfig config, boolean readsAtWriter) {
    this.view = new KeeperView(config, readsAtWriter);
  }

  @Override
  public void handle(
      In<Get, DurableMessage, Timer> in, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    view.observe(in, nowMs, out);
    switch (in) {
      case In.Do(Get get) -> {
        queued.add(new Request(get, nowMs + KeeperView.PATIENCE_MS));
        if (!isTicking) {
          tick(nowMs, out);
        }
      }
      case In.Received(PeerId from, FoundRow response) when counts(from, response) -> {
        if (open.remove(response.request()) != null) {
          out.emit(new Result(response.request(), new RequestEvent.Done<>(response)));
        }
      }
      case In.Received(PeerId from, Refused response) when counts(from, response) ->
          onRefused(response, nowMs, out);
      case In.Fired(Timer timer) when timer == Timer.TICK -> tick(nowMs, out);
      default -> {
        retryDueMs = in instanceof In.Fired ? Long.MAX_VALUE : retryDueMs;
        open.values().forEach(request -> sendIfDue(request, nowMs, out));
      }
    }
    while (!queued.isEmpty() && open.size() < MAX_OPEN) {
      Request request = queued.remove();
      busyMs = nowMs;
      open.put(request.get.token, request);
      sendIfDue(request, nowMs, out);
    }
  }

  private boolean counts(PeerId from, DurableMessage.Response response) {
    return response.client() == view.client
        && view.keepers().contains(from)
        && !view.hasEarlierTopic(from);
  }

  private void sendIfDue(Request request, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    KeeperView.Route route = nowMs < request.dueMs ? null : view.route(nowMs);
    if (route == null) {
      return;
    }
    List<PeerId> others = request.attempts % 2 == 0 ? List.of() : view.inService(nowMs);
    PeerId keeper =
        others.isEmpty() ? route.keeper() : others.get(request.attempts / 2 % others.size());
    request.attempts++;
    request.dueMs = nowMs + view.retryMs(nowMs);
    out.send(
        keeper,
        new DurableMessage.GetRow(
            view.client, request.get.token, request.get.key, request.get.after));
  }

  private void onRefused(Refused response, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    Request request = open.get(response.request());
    Refusal refusal = response.refusal();
    if (request == null) {
      return;
    }
    if (refusal.isDenial() || refusal == Refusal.NO_TABLE) {
      open.remove(response.request());
      out.emit(new Result(response.request(), RequestEvent.refused(refusal)));
      return;
    }
    request.refusal = refusal;
    request.pauseMs = PAUSES.nextMs(request.pauseMs);
    request.dueMs = nowMs + request.pauseMs;
    if (request.dueMs < retryDueMs) {
      retryDueMs = request.dueMs;
      out.after(request.pauseMs, Timer.RETRY);
    }
  }

  private void tick(long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    busyMs = open.isEmpty() && queued.isEmpty() ? busyMs : nowMs;
    isTicking = nowMs - busyMs < IDLE_MS;
    if (!isTicking) {
      out.emit(new Idle());
      return;
    }
    out.after(Tick.INTERVAL_MS, Timer.TICK);
    view.tick(nowMs, out);
    // A keeper of release 1.2 would not respond at all.
    Manifest manifest = view.manifest();
    boolean isNoTable = manifest != null && manifest.table() == null && !view.isAbsent(nowMs);
    long overdueMs = isNoTable ? Long.MAX_VALUE : nowMs + view.impatienceMs(nowMs);
    for (Collection<Request> requests : List.of(open.values(), queued)) {
      for (Iterator<Request> each = requests.iterator(); each.hasNext(); ) {
        Request request = each.next();
        if (request.deadlineMs > overdueMs) {
          break;
        }
        each.remove();
        out.emit(
            new Result(
                request.get.token,
                failureOf(view, isNoTable ? Refusal.NO_TABLE : request.refusal, nowMs)));
      }
    }
    open.values().forEach(request -> sendIfDue(request, nowMs, out));
  }

  /** Returns why a table cannot be read, given the last refusal if there has been one. */
  public static <R> RequestEvent.Failed<R> failureOf(
      KeeperView view, @Nullable Refusal refusal, long nowMs) {
    if (view.isAbsent(nowMs)) {
      return new RequestEvent.Failed<>(
          CatalogueReply.Outcome.NOT_FOUND, Diagnosis.explain(view, nowMs));
    }
    return refusal == null
        ? RequestEvent.unavailable(Diagnosis.explain(view, nowMs))
        : RequestEvent.refused(refusal);
  }
}
