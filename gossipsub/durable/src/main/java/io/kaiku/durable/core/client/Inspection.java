package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.Report;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Collects the status of a topic from all its keepers, including the retired ones. */
public final class Inspection
    implements Machine<Inspection.Request, DurableMessage, Inspection.Timer, Inspection.Result> {
  private static final long RETRY_MS = 1_000;

  /** How long it waits for the other keepers once the manifest is known. */
  private static final long TIMEOUT_MS = 3_000;

  private final KeeperView view;
  private final RequestLoop loop;
  private final Map<PeerId, KeeperStatus> reports = new LinkedHashMap<>();
  private final Map<PeerId, Refusal> refusals = new LinkedHashMap<>();
  private boolean givesUp;
  private long retryMs = Long.MIN_VALUE;
  private boolean ended;

  /**
   * The only command, which must be given once.
   *
   * @param givesUp see {@link Inspect}
   */
  public record Request(boolean givesUp) {}

  /** The only timer. */
  public enum Timer {
    TICK
  }

  /** The only event, which follows within ten seconds. */
  public sealed interface Result {}

  /** The responses. A keeper that is in neither map has not responded. */
  public record Reports(
      Manifest manifest,
      Map<PeerId, KeeperStatus> reports,
      Map<PeerId, Refusal> refusals,
      @Nullable PeerId leader)
      implements Result, TopicReport {
    /** Returns the highest offset that a keeper has reported, or 0. */
    public long lastOffset() {
      return reports.values().stream().mapToLong(KeeperStatus::lastOffset).max().orElse(0);
    }
  }

  /** No keeper has responded, or this peer is not allowed to ask. */
  public record Failed(String cause, boolean isDenied) implements Result {}

  public Inspection(ClientConfig config) {
    this.view = new KeeperView(config);
    this.loop = new RequestLoop(view);
  }

  @Override
  public void handle(
      In<Request, DurableMessage, Timer> in,
      long nowMs,
      Outbox<DurableMessage, Timer, Result> out) {
    if (ended) {
      return;
    }
    loop.handle(in, nowMs, out, Timer.TICK);
    switch (in) {
      case In.Do(Request request) -> givesUp = request.givesUp;
      case In.Received(PeerId from, Report report)
          when report.client() == view.client && awaited().contains(from) -> {
        reports.put(from, report.status());
        refusals.remove(from);
      }
      case In.Received(PeerId from, Refused refused)
          when refused.client() == view.client && awaited().contains(from) ->
          refusals.put(from, refused.refusal());
      default -> {}
    }
    Manifest manifest = view.manifest();
    if (loop.isOverdue(nowMs) || (manifest != null && awaited().isEmpty())) {
      ended = true;
      out.emit(result(nowMs));
    } else if (manifest != null && (nowMs >= retryMs || in instanceof In.PeerUp)) {
      retryMs = nowMs + RETRY_MS;
      loop.endBy(nowMs + TIMEOUT_MS);
      awaited().stream().filter(manifest.retired()::contains).forEach(out::dial);
      awaited().forEach(keeper -> out.send(keeper, new Inspect(view.client, givesUp, true)));
    }
  }

  /**
   * Other refusals are a part of the status, but a pending policy says nothing about the keeper.
   */
  private List<PeerId> awaited() {
    Manifest manifest = view.manifest();
    return manifest == null
        ? List.of()
        : Stream.concat(view.keepers().stream(), manifest.retired().stream())
            .filter(
                keeper ->
                    !reports.containsKey(keeper)
                        && (!refusals.containsKey(keeper)
                            || refusals.get(keeper) == Refusal.POLICY_PENDING))
            .toList();
  }

  private Result result(long nowMs) {
    Manifest manifest = view.manifest();
    if (manifest == null) {
      return new Failed(view.explain(nowMs), false);
    }
    KeeperView.Route route = view.route(nowMs);
    Refusal denial = refusals.values().stream().filter(Refusal::isDenial).findFirst().orElse(null);
    return reports.isEmpty() && denial != null
        ? new Failed("the keepers refuse, because " + denial.text(), true)
        : new Reports(manifest, reports, refusals, route == null ? null : route.leader().peer());
  }
}
