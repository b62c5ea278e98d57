package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What all requests to the keepers of a topic share: the probes, the deadline, and which refusals
 * are final.
 */
final class RequestLoop {
  private static final long TICK_MS = 250;

  private final KeeperView view;
  private final Map<PeerId, Refusal> refusals = new LinkedHashMap<>();
  private long deadlineMs = Long.MAX_VALUE;

  RequestLoop(KeeperView view) {
    this.view = view;
  }

  /**
   * Handles each input of a machine whose only command begins its request. Returns whether the
   * input was that command or a tick.
   */
  <T> boolean handle(
      In<?, DurableMessage, T> in, long nowMs, Outbox<DurableMessage, T, ?> out, T tick) {
    view.observe(in, nowMs, out);
    if (in instanceof In.Do) {
      onProgress(nowMs);
    } else if (!(in instanceof In.Fired)) {
      return false;
    }
    out.after(TICK_MS, tick);
    view.tick(nowMs, out);
    return true;
  }

  void onProgress(long nowMs) {
    deadlineMs = nowMs + KeeperView.PATIENCE_MS;
  }

  void endBy(long timeMs) {
    deadlineMs = Math.min(deadlineMs, timeMs);
  }

  boolean isOverdue(long nowMs) {
    return nowMs >= deadlineMs - view.impatienceMs(nowMs);
  }

  /**
   * Ignores a keeper that reopens its store, waits for its policy or is being replaced, so that the
   * request is repeated.
   */
  void onRefused(PeerId from, Refusal refusal) {
    if (refusal != Refusal.STORE_FAILED
        && refusal != Refusal.POLICY_PENDING
        && refusal != Refusal.RETIRED
        && view.keepers().contains(from)) {
      refusals.put(from, refusal);
    }
  }

  /** Returns the first refusal if the refusals leave no majority, and otherwise null. */
  @Nullable Refusal finalRefusal() {
    return view.blocksMajority(refusals.keySet()) ? refusals.values().iterator().next() : null;
  }
}
