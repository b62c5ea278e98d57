package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Diagnosis;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.RequestLoop;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.Report;
import io.kaiku.durable.core.rpc.DurableMessage.Response;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Collects the status of a topic from all its keepers, including the retired ones. */
public final class Inspection extends RequestLoop<Inspection.Request, Inspection.Reports> {
  private static final long RETRY_MS = 1_000;

  /** How long it waits for the other keepers once the manifest is known. */
  private static final long TIMEOUT_MS = 3_000;

  private final Map<PeerId, KeeperStatus> reports = new LinkedHashMap<>();
  private final Map<PeerId, Refusal> refusals = new LinkedHashMap<>();

  private long retryMs = Long.MIN_VALUE;

  /**
   * The only command, which must be given once.
   *
   * @param givesUp see {@link Inspect}
   */
  public record Request(boolean givesUp) {}

  /** The responses. A keeper that is in neither map has not responded. */
  public record Reports(
      Manifest manifest,
      Map<PeerId, KeeperStatus> reports,
      Map<PeerId, Refusal> refusals,
      @Nullable PeerId leader)
      implements TopicReport {
    /** Returns the highest offset that a keeper has reported, or 0. */
    public long lastOffset() {
      return reports.values().stream()
          .mapToLong(one -> one.report().getLastOffset())
          .max()
          .orElse(0);
    }
  }

  public Inspection(ClientConfig config) {
    super(new KeeperView(config));
  }

  @Override
  protected void onResponse(Request given, PeerId from, Response message, long nowMs) {
    if (message instanceof Report report && awaited().contains(from)) {
      reports.put(from, report.status());
      refusals.remove(from);
    } else if (message instanceof Refused refused && awaited().contains(from)) {
      refusals.put(from, refused.refusal());
    }
  }

  @Override
  protected @Nullable RequestEvent<Reports> advance(
      Request given, In<?, ?, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    Manifest manifest = view.manifest();
    if (isOverdue(nowMs) || (manifest != null && awaited().isEmpty())) {
      return result(nowMs);
    }
    if (manifest != null && (nowMs >= retryMs || in instanceof In.PeerUp)) {
      retryMs = nowMs + RETRY_MS;
      endBy(nowMs + TIMEOUT_MS);
      awaited().stream().filter(manifest.retired()::contains).forEach(out::dial);
      awaited().forEach(keeper -> out.send(keeper, new Inspect(view.client, given.givesUp)));
    }
    return null;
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

  private RequestEvent<Reports> result(long nowMs) {
    Manifest manifest = view.manifest();
    if (manifest == null) {
      return RequestEvent.unavailable(Diagnosis.explain(view, nowMs));
    }
    KeeperView.Route route = view.route(nowMs);
    Refusal denial = refusals.values().stream().filter(Refusal::isDenial).findFirst().orElse(null);
    return reports.isEmpty() && denial != null
        ? RequestEvent.refused(denial)
        : new RequestEvent.Done<>(
            new Reports(manifest, reports, refusals, route == null ? null : route.leader().peer()));
  }
}
