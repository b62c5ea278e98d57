package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Diagnosis;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesced;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.ProgressTracker;
import io.kaiku.kernel.queue.QueuePolicy;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One member of a named subscription. It handles the events of the buckets whose lease it owns, and
 * commits how far it has come.
 *
 * <p>Members learn of each other from the keepers, and divide the buckets as {@link BucketShares}
 * describes. The next owner of a bucket gets the progress that {@link BucketClaims} commits on its
 * release, so only a crash or a lapsed lease repeats events. Only handled events are committed, so
 * none is lost even if leases overlap.
 *
 * <p>The application takes its tasks from the {@link #queue} between the steps of this machine.
 */
public final class SubscriptionMember
    implements Machine<SubscriptionMember.Command, DurableMessage, Tick, MemberEvent> {

  /** The time between two ticks while it waits for its turn to join. */
  private static final long WAITING_TICK_MS = 2_000;

  final BucketClaims claims;
  private final Options options;
  private final FollowedSubscription subscription;
  private final KeeperView view;
  private final Dispatcher dispatcher;
  private final StreamReader reader;
  private final LeaseHolder leases;
  private final KeeperVotes votes;
  private final MemberCommits commits;
  private final HeartbeatSender heartbeats;
  private final MemberShare share;

  /** Null on a small device, which has one member and paces its link itself. */
  private final @Nullable Quiescence quiescence;

  /** Null on a small device, whose only member needs no turn. */
  private final @Nullable Joining joining;

  private MemberPhase phase = MemberPhase.RUNNING;

  private boolean isTicking;

  /** The heartbeat that has released its last lease while it stops. */
  private long finalRequest = Long.MAX_VALUE;

  private long waitingSinceMs = Long.MAX_VALUE;

  /**
   * The options of a member.
   *
   * @param subjects the patterns that its handler takes, in their natural order
   * @param filter returns whether a subject matches those patterns
   * @param compiler returns the filter for other patterns, or is null if the member cannot follow a
   *     change of the subscription's subjects
   * @param start where the subscription starts if this member creates it; see {@link
   *     SubscriptionChange.Request}
   * @param role see {@link Heartbeat}; a long one is cut
   * @param origins all members must state the same, or none
   * @param follows whether it only serves an existing subscription, with whatever subjects that has
   */
  public record Options(
      String name,
      List<String> subjects,
      Predicate<String> filter,
      @Nullable Function<List<String>, Predicate<String>> compiler,
      StartPoint start,
      QueuePolicy policy,
      String role,
      OriginFilter origins,
      boolean follows) {
    public Options {
      role = role.substring(0, Math.min(role.length(), Heartbeat.MAX_ROLE_CHARS));
    }

    /** Creates the options of a member that takes the origins of its subscription. */
    public Options(
        String name,
        List<String> subjects,
        Predicate<String> filter,
        StartPoint start,
        QueuePolicy policy,
        String role) {
      this(name, subjects, filter, null, start, policy, role, OriginFilter.UNSTATED, false);
    }

    /** Returns why this member cannot work on a subscription with some subjects, or null. */
    public @Nullable String objectionTo(List<String> stored) {
      boolean isRelated =
          Definition.isExtension(stored, subjects) || Definition.isExtension(subjects, stored);
      return stored.equals(subjects) || (compiler != null && (isRelated || follows))
          ? null
          : "the subscription "
              + name
              + " filters by the subjects "
              + stored
              + ", but this member by "
              + subjects
              + "; use the same ones, add to them, or use another name";
    }

    /** Returns the filter of a subscription to whose subjects it has no objection. */
    public Predicate<String> filterOf(List<String> stored) {
      return compiler == null || stored.equals(subjects) ? filter : compiler.apply(stored);
    }
  }

  /**
   * What a member knows of the events that are left.
   *
   * @param waiting those in its queue that have not been started
   * @param running those whose attempt has no result yet
   * @param failed those that wait for another attempt
   * @param buckets how many buckets it owns
   * @param hasReadAll whether the keepers have announced no further ones
   */
  public record Outlook(int waiting, int running, int failed, int buckets, boolean hasReadAll) {
    public static final Outlook UNKNOWN = new Outlook(0, 0, 0, 0, false);

    /** Returns whether no other member can have any. */
    public boolean ownsAll() {
      return buckets == BucketOffsets.BUCKETS;
    }
  }

  /** An input from the application. */
  public sealed interface Command {}

  /** Joins the subscription, as any other first input does too. */
  public record Start() implements Command {}

  /**
   * Lets the member act on what has happened in its queue (see {@link ProgressTracker#takeWakeUp}),
   * or ends its quiescence or its wait for a turn.
   */
  public record WakeUp() implements Command {}

  /**
   * Leaves the buckets of the running jobs as a crash would, because one of those jobs may have
   * broken the application. It follows {@link Stop}.
   */
  public record Abandon() implements Command {}

  /**
   * Commits what is finished, without waiting for a tick. {@link MemberEvent.Committed} follows.
   */
  public record Commit(long token) implements Command {}

  /**
   * Starts no more tasks, and gives up the buckets that have none, or reverts that. The application
   * must not control the demand of the queue itself.
   */
  public record Pause(boolean isPaused) implements Command {}

  /** Finishes the running tasks, commits, and releases the leases. */
  public record Stop() implements Command {}

  /**
   * Stops like {@link Stop}, but gives up all buckets at once. The successor would otherwise finish
   * the other events first, and have none left to tell an invalid one from an outage.
   */
  public record StopBroken() implements Command {}

  /**
   * Stops the member once it owns all buckets and has handled the events that a majority of the
   * keepers has announced. That does not happen while the subscription has another member.
   */
  public record StopWhenCaughtUp() implements Command {}

  /**
   * Creates a member.
   *
   * @param memory lends memory for blocked events
   */
  public SubscriptionMember(
      ClientConfig config,
      Options options,
      RandomGenerator random,
      TrialLock lock,
      MemoryShare memory,
      CoalescedHeartbeat.Slot slot,
      JoinQueue.Place place) {
    this(config, options, random, lock, memory, slot, place, null);
  }

  /**
   * Creates a member for a small device.
   *
   * @param pacer reduces the wants of each request for a page, and keeps those that come first
   */
  public SubscriptionMember(
      ClientConfig config, Options options, RandomGenerator random, UnaryOperator<Read> pacer) {
    this(config, options, random, TrialLock.UNSHARED, MemoryShare.NONE, null, null, pacer);
  }

  private SubscriptionMember(
      ClientConfig config,
      Options options,
      RandomGenerator random,
      TrialLock lock,
      MemoryShare memory,
      CoalescedHeartbeat.@Nullable Slot slot,
      JoinQueue.@Nullable Place place,
      @Nullable UnaryOperator<Read> pacer) {
    this.options = options;
    this.view = new KeeperView(config);

    this.dispatcher = new Dispatcher(options, view, lock, memory);
    this.commits = new MemberCommits(dispatcher);
    this.votes = new KeeperVotes(view);
    this.reader = new StreamReader(view, dispatcher, pacer);
    this.leases = new LeaseHolder(view);
    this.share = new MemberShare(view, votes, leases);
    this.claims = new BucketClaims(options.policy().isSerial(), leases, share, dispatcher, commits);
    this.subscription =
        new FollowedSubscription(
            options, view, new SubscriptionChange(view, random), dispatcher, commits, claims);
    this.heartbeats =
        new HeartbeatSender(options, view, dispatcher, leases, votes, commits, pacer != null);
    this.quiescence = slot == null ? null : new Quiescence(view, votes, leases, reader, slot);
    this.joining = place == null ? null : new Joining(view, votes, leases, place);
  }

  @Override
  public void handle(
      In<Command, DurableMessage, Tick> in,
      long nowMs,
      Outbox<DurableMessage, Tick, MemberEvent> out) {
    isTicking &= !(in instanceof In.Fired);
    if (phase == MemberPhase.ENDED || staysQuiescent(in, nowMs, out)) {
      return;
    }
    dispatcher.beginStep(nowMs);
    dispatcher.deactivate(leases.expire(nowMs));
    view.observe(in, nowMs, out);
    switch (in) {
      case In.Do(Abandon abandon) -> {
        dispatcher.abandon(nowMs);
        claims.onAbandoned(nowMs);
      }
      case In.Do(Commit(long token)) -> commits.request(heartbeats.nextRequest(), token);
      case In.Do(Pause(boolean pauses)) -> pause(pauses, nowMs);
      case In.Do(Stop stop) -> phase = phase.advanceTo(MemberPhase.STOPPING);
      case In.Do(StopBroken stop) -> {
        phase = phase.advanceTo(MemberPhase.STOPPING);
        claims.holdTogether();
      }
      case In.Do(StopWhenCaughtUp stop) -> phase = phase.advanceTo(MemberPhase.CATCHING_UP);
      case In.Received(PeerId from, DurableMessage message) -> onMessage(from, message, nowMs, out);
      case In.PeerDown(PeerId peer) -> onDisconnected(peer);
      default -> {}
    }
    boolean isTick = takeTurn(nowMs) || !isTicking;
    if (isTick) {
      tick(nowMs, out);
    }
    failFor(reader.conflict(), out);
    if (waitsForTurn()) {
      dispatcher.stepProbation();
    } else if (!subscription.isOpen()) {
      open(in, nowMs, out);
    }
    if (subscription.isOpen() && phase != MemberPhase.ENDED && !waitsForTurn()) {
      work(isTick, nowMs, out);
    }
    dispatcher.deactivate(leases.expire(nowMs));
    dispatcher.endStep(
        phase == MemberPhase.ENDED ? Long.MIN_VALUE : leases.validUntilMs(), expiredMs());
    assert holdsInvariants(nowMs);
  }

  /** Checks after each step what the safety of the leases rests on, if assertions are enabled. */
  private boolean holdsInvariants(long nowMs) {
    assert (leases.owned() & ~leases.claimed()) == 0 : "it owns a bucket that it does not claim";
    assert (dispatcher.window.active() & ~leases.owned()) == 0 : "it works without a lease";
    assert leases.validUntilMs() > nowMs : "it relies on a lease that has lapsed";
    assert subscription.isOpen() || leases.claimed() == 0 : "it claims before it has opened";
    assert finalRequest == Long.MAX_VALUE || leases.claimed() == 0 : "it claims after its release";
    return true;
  }

  /** Returns the buckets whose events it may hand to its application at a time. */
  public long leasedAt(long nowMs) {
    return phase == MemberPhase.ENDED || nowMs >= leases.validUntilMs() ? 0 : leases.owned();
  }

  LeaseHolder leases() {
    return leases;
  }

  long owned() {
    return phase == MemberPhase.ENDED ? 0 : leases.owned();
  }

  /** Returns the owned buckets that it intends to keep. */
  long kept() {
    return owned() & ~claims.leaving();
  }

  private void tick(long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    if (!isTicking) {
      isTicking = true;
      out.after(waitsForTurn() ? WAITING_TICK_MS : Tick.INTERVAL_MS, Tick.TICK);
    }
    if (waitsForTurn()) {
      view.tickSeeds(nowMs, out);
    } else {
      view.tick(nowMs, out);
    }
    reader.tick(nowMs, dispatcher::forget);
    if (dispatcher.window.tick(nowMs, reader::isCaughtUp)) {
      reader.rewind();
    }
    updateStuck(nowMs, out);
    updateShare(nowMs);
    reportWaiting(nowMs, out);
  }

  /** Returns whether a wait for a turn has just ended. A member that stops does not wait. */
  private boolean takeTurn(long nowMs) {
    boolean hasWaited = waitsForTurn();
    if (joining != null && phase.isStopping()) {
      joining.leave();
    } else if (joining != null) {
      joining.update(this::isUncommitted, heartbeats.nextRequest(), nowMs);
    }
    return hasWaited && !waitsForTurn();
  }

  private boolean isUncommitted() {
    return claims.held != 0
        || dispatcher.queue.size() > 0
        || commits.hasRequests()
        || !commits.isEmpty();
  }

  private boolean waitsForTurn() {
    return joining != null && joining.isWaiting();
  }

  /** Returns whether the member is quiescent after an input. */
  private boolean staysQuiescent(
      In<Command, DurableMessage, Tick> in,
      long nowMs,
      Outbox<DurableMessage, Tick, MemberEvent> out) {
    if (quiescence == null || !quiescence.isQuiescent()) {
      return false;
    }
    if (!quiescence.observe(in, nowMs)) {
      if (in instanceof In.PeerDown(PeerId peer)) {
        view.observe(in, nowMs, out);
        onDisconnected(peer);
      }
      return true;
    }
    quiescence.leave(in, nowMs);
    heartbeats.onWakeUp();
    subscription.onConfirmed(nowMs);
    waitingSinceMs = nowMs;
    return false;
  }

  /** Returns the queue of the member's events. It must not be used during a step. */
  public KeyedQueue<MemberJob> queue() {
    return dispatcher.queue;
  }

  /** Like the queue, this must not be used during a step. */
  public Outlook outlook() {
    KeyedQueue<MemberJob> queue = dispatcher.queue;
    return new Outlook(
        queue.size() - queue.running() - queue.failed(),
        queue.running(),
        queue.failed(),
        Long.bitCount(leases.owned()),
        leases.owned() != 0
            && dispatcher.window.reading() == leases.owned()
            && dispatcher.position.deferring() == 0
            && reader.isCaughtUp());
  }

  /**
   * Verifies the signatures of the next input in advance. Unlike a step, this may overlap with the
   * use of the queue.
   */
  public void prepare(In<Command, DurableMessage, Tick> in) {
    if (in instanceof In.Received(PeerId from, Page page)) {
      reader.prepare(from, page.client(), page.request(), page.batches());
    } else if (in instanceof In.Received(PeerId from, PagePart part)) {
      reader.prepare(from, part.client(), part.request(), part.batches());
    }
  }

  private void onDisconnected(PeerId peer) {
    reader.onDisconnected(peer);
    if (quiescence != null) {
      quiescence.onDisconnected(peer);
    }
    if (view.isOrdered() && view.keepers().contains(peer)) {
      dispatcher.position.reportAll(); // The keeper may return with a restored store.
    }
  }

  private void pause(boolean pauses, long nowMs) {
    share.isPaused = pauses;
    if (pauses) {
      dispatcher.queue.requireDemand(nowMs);
    } else {
      dispatcher.queue.request(Long.MAX_VALUE);
    }
    updateShare(nowMs);
  }

  private void updateStuck(long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    boolean wasStuck = share.isStuck;
    share.isStuck = !phase.isStopping() && dispatcher.queue.isStuck(nowMs);
    if (share.isStuck && !wasStuck) {
      out.emit(new MemberEvent.Stuck());
    }
  }

  /**
   * Returns a time before which the keepers hold no events. It is one retention before their
   * horizon, because a store deletes a segment only when its newest event has expired.
   */
  private long expiredMs() {
    Manifest manifest = view.manifest();
    return manifest == null ? 0 : reader.horizonMs() - manifest.retention().maxAgeMs();
  }

  private void reportWaiting(long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    String commitProblem = votes.commitProblem();
    if (waitingSinceMs > nowMs || (votes.hasMajority(nowMs) && commitProblem == null)) {
      waitingSinceMs = nowMs;
    } else if (nowMs - waitingSinceMs >= KeeperView.PATIENCE_MS) {
      waitingSinceMs = nowMs;
      String cause =
          joining != null && joining.isWaiting()
              ? joining.explainWait()
              : Diagnosis.explain(view, nowMs)
                  + (view.isMajority(view.inService(nowMs))
                      ? ", but its heartbeats have not been answered in time; the keepers may"
                          + " have been frozen or overloaded"
                      : "");
      out.emit(new MemberEvent.Waiting(commitProblem == null ? cause : commitProblem));
    }
  }

  private void open(
      In<Command, DurableMessage, Tick> in,
      long nowMs,
      Outbox<DurableMessage, Tick, MemberEvent> out) {
    if (phase.isStopping()) {
      end(new MemberEvent.Stopped(), out);
      return;
    }
    RequestEvent<Definition> result = subscription.open(in, nowMs, out);
    if (result instanceof RequestEvent.Failed(Outcome outcome, String cause)) {
      end(new MemberEvent.Failed(cause, outcome == Outcome.DENIED), out);
    } else if (result instanceof RequestEvent.Done(Definition opened)) {
      failFor(subscription.onOpened(opened, nowMs), out);
      if (phase != MemberPhase.ENDED) {
        subscription.settle(leases.owned() == -1, nowMs, out);
        heartbeat(nowMs, out);
      }
    }
  }

  private void onMessage(
      PeerId from,
      DurableMessage message,
      long nowMs,
      Outbox<DurableMessage, Tick, MemberEvent> out) {
    switch (message) {
      case Page page -> reader.onPage(from, page, nowMs);
      case PagePart part when part.request() == PagePart.FOR_RETRIES -> onRetryBatches(from, part);
      case PagePart part -> reader.onPart(from, part, nowMs);
      case Grant grant when grant.client() == view.client && view.counts(from, grant.version()) ->
          onGrant(from, grant, nowMs, out);
      case DurableMessage.Nudge nudge when view.keepers().contains(from) -> heartbeats.onNudge();
      case Quiesced response when quiescence != null -> quiescence.onQuiesced(from, response);
      case Refused refused
          when subscription.isOpen()
              && refused.client() == view.client
              && view.keepers().contains(from) ->
          onRefused(from, refused.refusal(), nowMs, out);
      default -> {}
    }
  }

  private void onRetryBatches(PeerId from, PagePart part) {
    List<KeptBatch> batches =
        part.client() == view.client && view.keepers().contains(from)
            ? reader.verify(part.batches())
            : null;
    if (batches != null) {
      batches.forEach(dispatcher::onRetryBatch);
    }
  }

  private void onRefused(
      PeerId from, Refusal refusal, long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    if (votes.onRefused(from, refusal, nowMs)
        && (refusal.isDenial() || refusal.general() == Refusal.TOO_MANY)) {
      end(
          new MemberEvent.Failed(
              "the keepers refuse, because " + refusal.text(), refusal.isDenial()),
          out);
    }
  }

  private void onGrant(
      PeerId from, Grant grant, long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    Long requestMs = heartbeats.sentMsOf(grant.request());
    Manifest manifest = view.manifest();
    if (!subscription.isOpen() || manifest == null || requestMs == null) {
      return;
    }
    if (subscription.isOrphanedBy(manifest)) {
      failFor("the topic of the subscription " + options.name + " has been deleted", out);
      return;
    }
    if (grant.otherRole() != null) {
      out.emit(new MemberEvent.RolesDiffer(options.role, grant.otherRole()));
      if (!options.role.isEmpty()) {
        share.standBy(nowMs);
      }
    }
    Definition offered = grant.definition();
    if (offered != null) {
      failFor(subscription.onOffered(from, offered, heartbeats.lastRequest(), out), out);
    }
    Progress progress = grant.progress();
    boolean isCurrent = progress.generation().equals(subscription.definition().generation());
    FailureState failures =
        isCurrent && progress.failures() != null ? progress.failures() : FailureState.EMPTY;
    votes.onGrant(from, grant, isCurrent, nowMs);
    if (joining != null) {
      joining.onGrant(requestMs, nowMs);
    }
    commits.onAnswered(votes.answered());
    reader.onHorizon(from, grant.horizonMs());
    if (isCurrent) {
      subscription.onConfirmed(nowMs);
      view.onServed(from, grant.version(), nowMs);
      subscription.onUsed(progress.usedMs());
      dispatcher.position.merge(progress.offsets());
      failures.buckets().forEach(dispatcher.attempts::merge);
    } else {
      subscription.onUnconfirmed(from, heartbeats.lastRequest(), nowMs, out);
    }
    long gained =
        leases.onGrant(
            from, grant.leases(), grant.request(), requestMs, heartbeats.nextRequest(), nowMs);
    if (leases.owned() != 0 && isCurrent && subscription.isUnusedSince(expiredMs())) {
      failFor(
          "the subscription "
              + options.name
              + " has not read for so long that the keepers no longer know what it has"
              + " missed; reset it",
          out);
    } else if (gained != 0) {
      dispatcher.activate(gained, leases, !heartbeats.isMinimal);
      reader.rewind();
    }
    failures.skips().forEach(event -> dispatcher.attempts.skip(event, dispatcher.queue, nowMs));
    long committed = votes.committed();
    commits.onCommitted(committed, out);
    dispatcher.retries.onOffered(votes.retries(nowMs), commits::isUncommitted);
    if (commits.isPositionStored() && committed >= finalRequest) {
      end(new MemberEvent.Stopped(), out);
    }
    failFor(grant.request() >= finalRequest ? votes.commitProblem() : null, out);
    updateShare(nowMs);
  }

  /**
   * A member that does not hear a majority could not use a lease, so it must not keep others from
   * getting one.
   */
  private boolean isAvailable(long nowMs) {
    return !phase.isStopping() && !share.isGivenUp(nowMs) && votes.hasMajority(nowMs);
  }

  private void updateShare(long nowMs) {
    share.update(isAvailable(nowMs), nowMs);
  }

  private void work(boolean isTick, long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    dispatcher.deactivate(leases.expire(nowMs));
    subscription.settle(leases.owned() == -1, nowMs, out);
    if (phase == MemberPhase.CATCHING_UP
        && dispatcher.isIdleInAllBuckets()
        && reader.isCaughtUp()) {
      phase = MemberPhase.CAUGHT_UP;
    }
    boolean hasNewClaims = claims.update(phase.isStopping(), heartbeats.nextRequest(), nowMs);
    boolean isFinal =
        phase.isStopping()
            && leases.claimed() == 0
            && dispatcher.draining() == 0
            && finalRequest == Long.MAX_VALUE;
    boolean needsCommit = dispatcher.takeNeedsCommit();
    if ((isTick && heartbeats.isDue(() -> isIdle(nowMs), nowMs))
        || heartbeats.isNudged()
        || commits.isRequested(heartbeats.nextRequest())
        || hasNewClaims
        || isFinal
        || needsCommit) {
      heartbeat(nowMs, out);
    }
    if (needsCommit) {
      commits.await(heartbeats.lastRequest());
    }
    finalRequest = isFinal ? heartbeats.lastRequest() : finalRequest;
    if (quiescence != null
        && quiescence.isAgreed(share.members(), nowMs)
        && isIdle(nowMs)
        && awaitsNothing()) {
      quiescence.enter(nowMs, out);
      Objects.requireNonNull(joining).leave();
    } else {
      reader.request(nowMs, out);
    }
  }

  private boolean awaitsNothing() {
    return phase == MemberPhase.RUNNING
        && subscription.isReady()
        && claims.leaving() == 0
        && !commits.isAwaited()
        && dispatcher.needsNoTicks();
  }

  /** Returns whether a heartbeat would only renew the leases. */
  private boolean isIdle(long nowMs) {
    return isAvailable(nowMs)
        && claims.isSettled()
        && dispatcher.queue.size() == 0
        && !dispatcher.retries.hasOffers()
        && commits.isEmpty();
  }

  private void heartbeat(long nowMs, Outbox<DurableMessage, Tick, MemberEvent> out) {
    boolean isIdle = isIdle(nowMs);
    boolean isReading =
        phase == MemberPhase.CAUGHT_UP || (leases.owned() != 0 && reader.takeHasRead());
    var status =
        new HeartbeatSender.Status(
            isIdle, isAvailable(nowMs), isReading, share.isStuck && !phase.isStopping());
    heartbeats.send(subscription.definition(), status, nowMs, out);
    if (quiescence != null && isIdle && awaitsNothing()) {
      quiescence.onIdleHeartbeat(options.name, heartbeats.lastRequest(), nowMs, out);
    } else if (quiescence != null) {
      quiescence.onBusyHeartbeat();
    }
  }

  /** Ends the member, unless the cause is null. */
  private void failFor(@Nullable String cause, Outbox<DurableMessage, Tick, MemberEvent> out) {
    if (cause != null) {
      end(new MemberEvent.Failed(cause), out);
    }
  }

  private void end(MemberEvent event, Outbox<DurableMessage, Tick, MemberEvent> out) {
    if (phase != MemberPhase.ENDED) {
      phase = MemberPhase.ENDED;
      out.emit(event);
    }
  }
}
