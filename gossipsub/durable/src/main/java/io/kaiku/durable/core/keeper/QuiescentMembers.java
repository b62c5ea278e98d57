package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesce;
import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.DurableMessage.Renewed;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The idle members of all topics whose heartbeats a {@link Renew} repeats. A member is renewed only
 * while its heartbeat and its read would have the same responses as before. Otherwise it is
 * declined, and sends them itself. A renewal does not keep an ordered topic ticking.
 */
final class QuiescentMembers {
  /** With a shorter retention, members would have to wake all the time. */
  private static final long MIN_RETENTION_MS = 60_000;

  private static final long SWEEP_MS = 30_000;

  /**
   * Each is in a {@link LeaseTable}, or has been since the last sweep, which bounds their number.
   */
  private final Map<PeerId, Map<Long, Member>> byPeer = new HashMap<>();

  private long sweepDueMs = Long.MIN_VALUE;

  /** The parts of a topic's keeper that a renewal uses. */
  record Topic(
      KeeperContext context, SubscriptionTable subscriptions, ReadServer reads, StateSync state) {}

  /** A member, with the state on which the response to its heartbeat has depended. */
  private static final class Member {
    final Topic topic;
    final ReadServer.Client client;
    final long request;
    final KeptSubscription subscription;

    final Manifest manifest;
    final Permission consume;

    /** Null if it does not read. */
    @Nullable Cursor cursor;

    Member(Topic topic, PeerId peer, Quiesce offer, KeptSubscription subscription) {
      KeeperContext context = topic.context;
      this.topic = topic;
      this.client = new ReadServer.Client(context.topic, peer, offer.client());
      this.request = offer.request();
      this.subscription = subscription;

      this.manifest = context.manifest;
      this.consume = context.rights.consume(offer.name());
      this.cursor = offer.cursor().equals(Cursor.START) ? null : offer.cursor();
    }

    boolean isSteady(long nowMs) {
      return subscription.leases.isSteady(client.peer(), client.id(), request, nowMs);
    }

    @SuppressWarnings("ReferenceEquality") // These values are immutable, and costly to compare.
    boolean hasNoNews() {
      KeeperContext context = topic.context;
      Authorizer authorizer = context.rights.authorizer;
      return manifest == context.manifest
          && authorizer.allows(client.peer(), consume)
          && authorizer.allows(client.peer(), context.rights.read)
          && !subscription.failures.hasInterventions()
          && isSteady(context.nowMs)
          && isCaughtUp();
    }

    private boolean isCaughtUp() {
      if (cursor == null) {
        return true;
      }
      Cursor moved = topic.reads.skipHidden(client.peer(), cursor);
      cursor = Objects.requireNonNullElse(moved, cursor);
      return moved != null;
    }

    boolean renew(long nowMs) {

      if (!hasNoNews() || (cursor != null && !recordUse())) {
        return false;
      }
      subscription.leases.renew(client.id(), nowMs);
      topic.reads.prolong(client);
      return true;
    }

    /** Records that the member has nothing to read. Returns false if the store refuses that. */
    private boolean recordUse() {
      long usedMs = topic.subscriptions.nextUseMs(subscription);
      if (usedMs == 0) {
        return true;
      }
      topic.state.requireInBackground();
      Definition current = subscription.definition;
      return topic.subscriptions.commit(
              new Progress(current.name(), current.generation(), usedMs, Collections.emptyMap()))
          == null;
    }
  }

  /** Returns whether it accepts a member. The keeper must be in a step. */
  boolean add(Topic topic, PeerId from, Quiesce offer) {
    KeeperContext context = topic.context;
    KeptSubscription subscription = topic.subscriptions.get(offer.name());
    if (subscription == null
        || offer.version() != context.manifest.version()
        || !context.mayRead(from)
        || !context.manifest.isKeeper(context.self)
        || context.manifest.retention().maxAgeMs() < MIN_RETENTION_MS) {
      return false;
    }
    var member = new Member(topic, from, offer, subscription);
    if (!member.hasNoNews()) {
      return false;
    }
    byPeer.computeIfAbsent(from, peer -> new HashMap<>()).put(offer.client(), member);
    return true;
  }

  /**
   * Renews members, and forgets those that it declines. The response needs no sync, because the
   * holders of the leases stay the same.
   *
   * @param isServing returns whether the keeper responds to the requests of a topic, and if so,
   *     begins its step
   */
  Renewed onRenew(PeerId from, Renew request, Predicate<String> isServing, long nowMs) {
    Map<Long, Member> members = byPeer.getOrDefault(from, new HashMap<>());
    List<Long> declined = new ArrayList<>();
    for (Long id : request.members()) {
      Member member = members.get(id);
      if (member == null || !isServing.test(member.client.topic()) || !member.renew(nowMs)) {
        members.remove(id);
        declined.add(id);
      }
    }
    return new Renewed(request.client(), request.request(), declined);
  }

  /** Forgets, from time to time, the members that have left or changed. */
  void sweep(long nowMs) {
    if (nowMs >= sweepDueMs) {
      sweepDueMs = nowMs + SWEEP_MS;
      removeIf(member -> !member.isSteady(nowMs));
    }
  }

  void removeAllOf(String topic) {
    removeIf(member -> member.client.topic().equals(topic));
  }

  private void removeIf(Predicate<Member> condition) {
    byPeer.values().forEach(members -> members.values().removeIf(condition));
    byPeer.values().removeIf(Map::isEmpty);
  }
}
