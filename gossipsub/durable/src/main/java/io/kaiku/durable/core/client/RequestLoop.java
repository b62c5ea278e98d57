package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Response;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A request to the keepers of a topic. This class probes the keepers, keeps the deadline, and
 * decides which refusals are final. The only event follows within ten seconds of the last progress.
 *
 * @param <C> the only command, which must be given once
 * @param <R> the result
 */
public abstract class RequestLoop<C, R>
    implements Machine<C, DurableMessage, Tick, RequestEvent<R>> {

  protected final KeeperView view;
  private final Map<PeerId, Refusal> refusals = new LinkedHashMap<>();
  private long deadlineMs = Long.MAX_VALUE;

  /** Null before the command and after the result. */
  private @Nullable C request;

  protected RequestLoop(KeeperView view) {
    this.view = view;
  }

  /** Handles a response to this client. */
  protected abstract void onResponse(C given, PeerId from, Response response, long nowMs);

  /** Sends what is due. Returns the result, or null if there is none yet. */
  protected abstract @Nullable RequestEvent<R> advance(
      C given, In<?, ?, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out);

  @Override
  public final void handle(
      In<C, DurableMessage, Tick> in,
      long nowMs,
      Outbox<DurableMessage, Tick, RequestEvent<R>> out) {
    if (in instanceof In.Do(C first)) {
      request = first;
      onProgress(nowMs);
    }
    C given = request;
    if (given == null) {
      return;
    }
    view.observe(in, nowMs, out);
    if (in instanceof In.Do || in instanceof In.Fired) {
      out.after(Tick.INTERVAL_MS, Tick.TICK);
      view.tick(nowMs, out);
    }
    RequestEvent<R> result = step(given, in, nowMs, out);
    if (result != null) {
      request = null;
      out.emit(result);
    }
  }

  /**
   * Handles an input, and returns the result or null. A client that updates the view itself calls
   * this method instead of {@link #handle}, and the request then has no deadline.
   */
  public final @Nullable RequestEvent<R> step(
      C given, In<?, DurableMessage, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (in instanceof In.Received<?, ?, ?>(PeerId from, Response response)
        && response.client() == view.client) {
      onResponse(given, from, response, nowMs);
    }
    return advance(given, in, nowMs, out);
  }

  protected void onProgress(long nowMs) {
    deadlineMs = nowMs + KeeperView.PATIENCE_MS;
  }

  protected void endBy(long timeMs) {
    deadlineMs = Math.min(deadlineMs, timeMs);
  }

  protected boolean isOverdue(long nowMs) {
    return nowMs >= deadlineMs - view.impatienceMs(nowMs);
  }

  /**
   * Ignores a keeper that reopens its store, waits for its policy or is being replaced, so that the
   * request is repeated.
   */
  protected void onRefused(PeerId from, Refusal refusal) {
    if (refusal != Refusal.STORE_FAILED
        && refusal != Refusal.POLICY_PENDING
        && refusal != Refusal.RETIRED
        && view.keepers().contains(from)) {
      refusals.put(from, refusal);
    }
  }

  /** Returns the first refusal if the refusals leave no majority, and otherwise null. */
  protected @Nullable Refusal finalRefusal() {
    return view.blocksMajority(refusals.keySet()) ? refusals.values().iterator().next() : null;
  }
}
