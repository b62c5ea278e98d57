package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.queue.QueuePolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * A member of a subscription without events, which shows its leases to the application as {@link
 * Tenure}s. It hands a bucket over only when the application has released it.
 */
public final class OwnerMachine
    implements Machine<SubscriptionMember.Command, DurableMessage, Tick, OwnerMachine.Event> {
  /** A tenure lapses this long before its lease, so that the application has time to stop. */
  private static final long STOP_MS = 1_000;

  private final SubscriptionMember member;
  private final Outbox<DurableMessage, Tick, MemberEvent> effects = new Outbox<>();

  /** The tenures that are not released. The heartbeat of a quiescent member reads them too. */
  private volatile List<Tenure> tenures = List.of();

  /** The buckets of those tenures whose lapse has been reported. */
  private long lapsed;

  /** An output. */
  public sealed interface Event {}

  /**
   * The application may work on a bucket, and must {@linkplain Tenure#release release} it later.
   */
  public record Gained(Tenure tenure) implements Event {}

  /** The application should finish its work. The lease is renewed until then. */
  public record Revoked(Tenure tenure) implements Event {}

  /** The application must stop at once. */
  public record Lapsed(Tenure tenure) implements Event {}

  /** An output of the member. */
  public record Reported(MemberEvent event) implements Event {}

  /**
   * Creates a machine. That of a leader needs an {@linkplain BucketShares#newSeniorId exclusive
   * ID}.
   */
  public OwnerMachine(
      ClientConfig config,
      OwnedName name,
      RandomGenerator random,
      CoalescedHeartbeat.Slot slot,
      JoinQueue.Place place) {
    var options =
        new SubscriptionMember.Options(
            name.subscription(),
            List.of(),
            subject -> false,
            StartPoint.atTime(SubscriptionChange.BEGINNING),
            new QueuePolicy(1, 1, 1_000),
            "");
    member =
        new SubscriptionMember(
            config, options, random, TrialLock.UNSHARED, MemoryShare.NONE, slot, place);
    member.claims.claimable = name.kind() == OwnedName.Kind.LEADER ? 1 : -1;
    slot.observeRenewals(
        sentMs ->
            tenures.forEach(tenure -> tenure.extend(sentMs + LeaseHolder.VALID_MS - STOP_MS)));
  }

  @Override
  public void handle(
      In<SubscriptionMember.Command, DurableMessage, Tick> in,
      long nowMs,
      Outbox<DurableMessage, Tick, Event> out) {
    long released = bucketsOf(Tenure::isReleased);
    if (released != 0) {
      tenures =
          tenures.stream()
              .filter(tenure -> !BucketOffsets.contains(released, tenure.bucket()))
              .toList();
      lapsed &= ~released;
      member.claims.held &= ~released;
      member.claims.surrender(released);
    }
    member.handle(in, nowMs, effects);
    updateTenures(nowMs, out);
    effects.drain(
        effect -> {
          switch (effect) {
            case Out.Send(PeerId to, DurableMessage message) -> out.send(to, message);
            case Out.After(long delayMs, Tick tick) -> out.after(delayMs, tick);
            case Out.Dial(PeerId peer) -> out.dial(peer);
            case Out.Emit(MemberEvent event) -> out.emit(new Reported(event));
            default -> throw new IllegalStateException("unexpected effect of a member: " + effect);
          }
        });
  }

  private long bucketsOf(Predicate<Tenure> condition) {
    long buckets = 0;
    for (Tenure tenure : tenures) {
      buckets |= condition.test(tenure) ? 1L << tenure.bucket() : 0;
    }
    return buckets;
  }

  private void updateTenures(long nowMs, Outbox<DurableMessage, Tick, Event> out) {
    LeaseHolder leases = member.leases();
    long untilMs = leases.validUntilMs() - STOP_MS;
    long kept = member.kept();
    for (Tenure tenure : tenures) {
      long bucket = 1L << tenure.bucket();
      if ((member.owned() & bucket) == 0) {
        tenure.lapse();
      }
      tenure.extend(untilMs);
      boolean isLeased = tenure.isLeasedAt(nowMs);
      if (!tenure.isRevoked() && (!isLeased || (kept & bucket) == 0)) {
        tenure.revoke();
        out.emit(new Revoked(tenure));
      }
      if (!isLeased && (lapsed & bucket) == 0 && !tenure.isReleased()) {
        lapsed |= bucket;
        out.emit(new Lapsed(tenure));
      }
    }
    long gained = untilMs > nowMs ? kept & ~member.claims.held : 0;
    if (gained != 0) {
      List<Tenure> all = new ArrayList<>(tenures);
      BucketOffsets.forEach(
          gained,
          bucket -> {
            all.add(new Tenure(bucket, leases.tokenOf(bucket), untilMs));
            out.emit(new Gained(all.getLast()));
          });
      tenures = all;
      member.claims.held |= gained;
    }
  }
}
