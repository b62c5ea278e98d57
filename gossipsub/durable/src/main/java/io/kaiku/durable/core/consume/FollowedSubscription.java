package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The definition of the subscription that a member works on. It opens the subscription, adopts
 * later generations and subjects, and restores them at keepers that have lost them.
 */
final class FollowedSubscription {
  private final SubscriptionMember.Options options;
  private final KeeperView view;
  private final SubscriptionChange opening;
  private final Dispatcher dispatcher;
  private final MemberCommits commits;
  private final BucketClaims claims;

  private State state = State.OPENING;

  /** Null until it has opened the subscription. */
  private @Nullable Definition definition;

  /** The ID of the topic in which it has opened the subscription. */
  private long topicId;

  /** When a keeper was last known to have this generation. */
  private long confirmedMs;

  private long usedMs;

  /** When the settling ends at the latest. */
  private long readyMs;

  private enum State {
    OPENING,
    /**
     * After a change of the subjects, another member can still skip their events until it renews
     * its leases or loses them.
     */
    SETTLING,
    READY
  }

  FollowedSubscription(
      SubscriptionMember.Options options,
      KeeperView view,
      SubscriptionChange opening,
      Dispatcher dispatcher,
      MemberCommits commits,
      BucketClaims claims) {
    this.options = options;
    this.view = view;
    this.opening = opening;
    this.dispatcher = dispatcher;
    this.commits = commits;
    this.claims = claims;
  }

  boolean isOpen() {
    return state != State.OPENING;
  }

  boolean isReady() {
    return state == State.READY;
  }

  /** Returns the definition of an open subscription. */
  Definition definition() {
    return Objects.requireNonNull(definition);
  }

  /** Continues to open the subscription, and returns the result, or null. */
  @Nullable RequestEvent<Definition> open(
      In<?, DurableMessage, Tick> in, long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    var request =
        new SubscriptionChange.Request(
            options.follows() ? SubscriptionChange.Kind.FIND : SubscriptionChange.Kind.JOIN,
            options.name(),
            options.subjects(),
            options.start(),
            "",
            options.origins());
    return opening.step(request, in, nowMs, out);
  }

  /** Adopts the first definition. Returns why the member cannot work on it, or null. */
  @Nullable String onOpened(Definition opened, long nowMs) {
    state = State.SETTLING;
    confirmedMs = nowMs;
    topicId = Objects.requireNonNull(view.manifest()).topicId();
    long sinceChangeMs = view.clockMs(nowMs) - opened.options().subjectsChangedMs();
    readyMs = nowMs + Math.clamp(Leases.DURATION_MS - sinceChangeMs, 0, Leases.DURATION_MS);
    return adopt(opened);
  }

  /** Reports that the member is ready, once no other member can skip its events. */
  void settle(boolean ownsAll, long nowMs, Outbox<?, ?, MemberEvent> out) {
    if (state == State.SETTLING && (nowMs >= readyMs || ownsAll)) {
      state = State.READY;
      out.emit(new MemberEvent.Ready());
    }
  }

  /**
   * Returns whether the member must end because its topic has been deleted. It would otherwise
   * restore its subscription, which replaces a new one of the same name.
   */
  boolean isOrphanedBy(Manifest manifest) {
    return options.follows() && manifest.topicId() != topicId;
  }

  /** Takes the definition in a grant. Returns why the member cannot work on it, or null. */
  @Nullable String onOffered(
      PeerId keeper, Definition offered, long request, Outbox<DurableMessage, ?, ?> out) {
    if (offered.generation().replaces(definition().generation())) {
      return adopt(offered);
    }
    if (offered.replaces(definition())) {
      return adoptSubjects(offered);
    }
    // The keeper lacks the latest subjects, perhaps because its store was restored.
    out.send(keeper, new Define(view.client, request, definition()));
    return null;
  }

  /** Records that a keeper has this generation. */
  void onConfirmed(long nowMs) {
    confirmedMs = nowMs;
  }

  /** Records the time of use that a keeper reports for this generation. */
  void onUsed(long timeMs) {
    usedMs = Math.max(usedMs, timeMs);
  }

  boolean isUnusedSince(long timeMs) {
    return usedMs < timeMs;
  }

  /** Handles the grant of a keeper that has another generation. */
  void onUnconfirmed(PeerId keeper, long request, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (nowMs - confirmedMs > KeeperView.RESPONSE_MS) {
      // No keeper reports this generation of the subscription, so their stores have lost its
      // definition. They grant no lease until it is sent again.
      out.send(keeper, new Define(view.client, request, definition()));
    }
  }

  private @Nullable String adopt(Definition next) {
    OriginFilter origins = next.options().origins();
    dispatcher.reset(next.start(), origins);
    commits.reset();
    claims.surrenderAll();
    String objection = adoptSubjects(next);
    if (next.deleted()) {
      return "the subscription " + options.name() + " has been deleted";
    }
    return objection != null ? objection : origins.objectionTo(options.origins(), options.name());
  }

  private @Nullable String adoptSubjects(Definition next) {
    definition = next;
    String objection = options.objectionTo(next.subjects());
    if (objection == null) {
      dispatcher.setFilter(options.filterOf(next.subjects()));
    }
    return objection;
  }
}
