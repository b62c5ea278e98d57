package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesce;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesced;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Lets an idle member stop its timer and its requests, and leave its leases to the peer's {@link
 * CoalescedHeartbeat}.
 *
 * <p>The member offers that during a <em>series</em> of heartbeats that only renew the same leases.
 * It becomes quiescent once all working keepers have accepted any heartbeat of the series, so slow
 * keepers can shed their load too. Its read keeps waiting, so the next event has no extra delay.
 */
final class Quiescence {
  /** A keeper that declines is asked less and less often. */
  private static final Backoff OFFERS = new Backoff(1_000, 30_000);

  /** A member wakes within this time, to forget old streams and to compare the clocks. */
  private static final long MAX_PERIOD_MS = 3_600_000;

  /** The same while a keeper responds but is of no use, because nothing reports its recovery. */
  private static final long DEGRADED_PERIOD_MS = 120_000;

  private final KeeperView view;
  private final KeeperVotes votes;
  private final LeaseHolder leases;
  private final StreamReader reader;
  private final CoalescedHeartbeat.Slot slot;
  private @Nullable Series series;
  private boolean isQuiescent;
  private List<PeerId> absent = List.of();

  private static final class Series {
    final long firstRequest;
    final List<Claim> claims;
    final Set<PeerId> accepting = new LinkedHashSet<>();
    long offerDueMs = Long.MIN_VALUE;
    int offers;

    Series(long firstRequest, List<Claim> claims) {
      this.firstRequest = firstRequest;
      this.claims = claims;
    }
  }

  Quiescence(
      KeeperView view,
      KeeperVotes votes,
      LeaseHolder leases,
      StreamReader reader,
      CoalescedHeartbeat.Slot slot) {
    this.view = view;
    this.votes = votes;
    this.leases = leases;
    this.reader = reader;
    this.slot = slot;
  }

  boolean isQuiescent() {
    return isQuiescent;
  }

  /** Ends the series, because the member has sent a heartbeat while it has work. */
  void onBusyHeartbeat() {
    series = null;
  }

  /** Begins or continues a series, and makes an offer if one is due. */
  void onIdleHeartbeat(String name, long request, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (series == null || !series.claims.equals(leases.claims())) {
      series = new Series(request, leases.claims());
    } else if (nowMs >= series.offerDueMs && reader.isQuiet(nowMs)) {
      series.offerDueMs = nowMs + OFFERS.delayMs(series.offers++);
      // The keepers report only the changes that follow the offer.
      view.refresh(nowMs, out);
      for (PeerId keeper : view.inService(nowMs)) {
        if (!series.accepting.contains(keeper)) {
          out.send(
              keeper,
              new Quiesce(
                  view.client, request, manifest().version(), name, reader.cursorAt(keeper)));
        }
      }
    }
  }

  /** An acceptance counts only after its grant, whose content the keeper takes as known. */
  void onQuiesced(PeerId from, Quiesced response) {
    if (series != null
        && response.client() == view.client
        && response.request() >= series.firstRequest
        && response.request() <= votes.answeredBy(from)) {
      series.accepting.add(from);
    }
  }

  void onDisconnected(PeerId peer) {
    if (series != null) {
      series.accepting.remove(peer);
    }
  }

  /**
   * Returns whether enough keepers have accepted.
   *
   * @param members those from which the share was computed. The expiry of a silent keeper's vote
   *     would wake no member, so it must not change them.
   */
  boolean isAgreed(Set<Long> members, long nowMs) {
    return series != null
        && !series.accepting.isEmpty()
        && view.isMajority(series.accepting)
        && series.accepting.containsAll(view.inService(nowMs))
        && votes.areUnanimous(series.accepting, members)
        && series.claims.equals(leases.claims())
        && reader.isQuiet(nowMs);
  }

  /** Makes a member quiescent that has no work, once that {@link #isAgreed}. */
  void enter(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    Set<PeerId> accepting = Objects.requireNonNull(series).accepting;
    absent =
        view.keepers().stream()
            .filter(
                keeper ->
                    !accepting.contains(keeper)
                        && !view.isReachable(keeper, nowMs)
                        && view.config.trust().denialOf(keeper) == null)
            .toList();
    boolean isDegraded = accepting.size() + absent.size() < view.keepers().size();
    // After a longer period, the grant of a lagging keeper could make the subscription look
    // abandoned.
    long halfMs =
        Math.max(
            1,
            Math.min(
                    isDegraded ? DEGRADED_PERIOD_MS : MAX_PERIOD_MS,
                    manifest().retention().maxAgeMs())
                / 2);
    long untilMs = nowMs + halfMs + Math.floorMod(view.client, halfMs);
    reader.suspend(nowMs, out);
    slot.enter(
        new CoalescedHeartbeat.Terms(
            List.copyOf(accepting), absent, manifest().majority(), untilMs),
        nowMs);
    series = null;
    isQuiescent = true;
  }

  /**
   * Takes an input of the quiescent member, and returns whether it must wake now. Late responses do
   * not wake it, because a keeper with news declines the next renewal.
   */
  boolean observe(In<?, DurableMessage, ?> in, long nowMs) {
    PeerId changed =
        switch (in) {
          case In.PeerUp<?, ?, ?> up -> up.peer();
          case In.PeerDown<?, ?, ?> down -> down.peer();
          case In.Received<?, ?, ?> received when absent.contains(received.from()) ->
              received.from();
          default -> null;
        };
    if (changed != null && view.keepers().contains(changed)) {
      slot.withdraw(changed, nowMs);
    }
    return in instanceof In.Do
        || isAwaitedPage(in)
        || (in instanceof In.Received<?, ?, ?> received
            && received.message() instanceof DurableMessage.Nudge);
  }

  private boolean isAwaitedPage(In<?, DurableMessage, ?> in) {
    return in instanceof In.Received<?, ?, ?> received
        && (received.message() instanceof Page || received.message() instanceof PagePart)
        && reader.awaits(received.from(), (DurableMessage.Response) received.message());
  }

  /** Counts the renewals as the grants that they stand for. It must precede any use of a lease. */
  void leave(In<?, DurableMessage, ?> cause, long nowMs) {
    isQuiescent = false;
    slot.leave();
    for (CoalescedHeartbeat.Renewal renewal : slot.renewals()) {
      leases.onRenewed(renewal.keeper(), renewal.sentMs());
      votes.onRenewed(renewal.keeper(), renewal.heardMs());
      view.onServed(renewal.keeper(), manifest().version(), renewal.heardMs());
    }
    reader.resume(isAwaitedPage(cause), nowMs);
  }

  private Manifest manifest() {
    return Objects.requireNonNull(view.manifest());
  }
}
