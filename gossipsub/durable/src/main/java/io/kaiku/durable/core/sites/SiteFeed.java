package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperHost;
import io.kaiku.durable.core.order.OriginTable;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The session in which the leader reads a replicated topic from one other site, and what it has
 * received but not yet imported.
 *
 * <pre>
 * Opening ──part──▶ Open ──idle pull──▶ Parking ──part with an epoch──▶ Parked
 *    ▲               ▲ ◀─────any other part, pull or wake-up──┴───────────┘
 *    │               └──part── Refused ◀──refusal or invalid part, in any state
 *    └── a lost part or another keeper, in any state but Refused
 * </pre>
 */
final class SiteFeed {
  /** How long the whole site may be silent before other sites forward its records. */
  private static final long SILENCE_MS = 5_000;

  /** How long it may send nothing of what it has announced. */
  private static final long STALL_MS = 10_000;

  private static final long RETRY_MS = 1_000;

  /** How often an idle site is asked whether it is alive. */
  static final long IDLE_MS = 3_000;

  final String site;
  final FeedQueue queue;

  /** The origins of third sites that it asks for. */
  final Set<Long> forwarded = new TreeSet<>();

  private final SiteHost context;
  private final String topic;
  private final ImportWindows.Window window;
  private final FeedSource source;
  private State state = State.Active.OPENING;
  private Session session;
  private Shipment.@Nullable Inventory inventory;
  private long pulledDigest;
  private long pulledMs = Long.MIN_VALUE / 2;
  private long liveSinceMs;

  /** When the oldest unanswered request was sent, or {@link Long#MAX_VALUE}. */
  private long awaitedSinceMs;

  private sealed interface State {
    enum Active implements State {
      /** No part of the session has arrived. */
      OPENING,
      OPEN,
      /** The last pull has asked the keeper to park the session. */
      PARKING
    }

    /** It sends no pulls, and relies on the {@link IdleWatch}. */
    record Parked(long epoch) implements State {}

    /** It opens a session each second, at one keeper after the other. */
    record Refused(@Nullable Refusal refusal, String cause, long timeMs) implements State {}
  }

  /** The parts and the bytes that have arrived, and the bytes that were taken and requested. */
  private static final class Session {
    final long id;
    long parts;
    long received;
    long consumed;
    long limit;
    long deliveredMs;

    Session(SiteHost context) {
      id = context.random().nextLong(1, Batch.MAX_NUMBER);
      deliveredMs = context.nowMs();
    }
  }

  SiteFeed(SiteHost context, String topic, String site, ImportWindows.Window window) {
    this.context = context;
    this.topic = topic;
    this.site = site;
    this.window = window;
    this.queue = new FeedQueue(topic, site, this::onDecoded);
    this.source = new FeedSource(context, topic, site, this::restart);
    this.session = new Session(context);
    this.awaitedSinceMs = context.nowMs();
  }

  /** Discards what it has received, and opens a new session at the next {@link #pull}. */
  void restart() {
    session = new Session(context);
    state = state instanceof State.Refused ? state : State.Active.OPENING;
    queue.clear();
  }

  void close() {
    window.close();
  }

  @Nullable PeerId keeper() {
    return source.keeper();
  }

  /** Returns whether the site answers, so that what it has announced can be expected. */
  boolean isLive() {
    return inventory != null && context.nowMs() - SILENCE_MS < awaitedSinceMs;
  }

  /** Returns when the site last began or ceased to answer. */
  long changedMs() {
    return isLive() ? liveSinceMs : awaitedSinceMs;
  }

  /** Returns what the site has last announced. */
  OriginVector held() {
    return inventory == null ? new OriginVector() : inventory.held();
  }

  /** Returns whether the site has announced another definition of the topic. */
  boolean differsFrom(TopicEntry entry) {
    return inventory != null && inventory.definition() != entry.definitionDigest();
  }

  /** Returns why the site has said that it imports nothing, or null. */
  @Nullable Refusal obstacle() {
    return inventory == null ? null : inventory.obstacle();
  }

  /** Returns whether the site's latest response says that this site is not one of the topic's. */
  boolean isDisowned() {
    return state instanceof State.Refused refused && refused.refusal == Refusal.SITE_REMOVED;
  }

  /** Returns why the site is not live. */
  String explain() {
    if (state instanceof State.Refused refused && context.nowMs() - refused.timeMs < STALL_MS) {
      return refused.cause;
    }
    return keeper() == null ? "none of its keepers is known" : "its keepers do not respond";
  }

  /** Returns whether the site has recently sent records, or some are waiting here. */
  boolean isDelivering() {
    return queue.head() != null || context.nowMs() - session.deliveredMs < STALL_MS;
  }

  /** Returns whether the site may send or forward the event that follows a number. */
  boolean mayContinue(long origin, long last) {
    return isLive() && held().lastOf(origin) > last && queue.goneUpTo(origin) <= last;
  }

  void removeHead() {
    long weight = queue.remove();
    session.consumed += weight;
    window.onConsumed(weight);
    decode();
  }

  /** Chooses another keeper if the present one is of no use. */
  void tick() {
    window.tick(context.nowMs());
    boolean isLeaderless = inventory != null && inventory.leader() == null;
    if (!source.leaveIfSilent(awaitedSinceMs, session.parts > 0)
        && ((isLeaderless && source.triedMs() >= FeedSource.PATIENCE_MS)
            || (state instanceof State.Refused && source.triedMs() >= RETRY_MS))) {
      source.chooseNext();
    }
  }

  /** Takes note that a keeper of the site has just been heard, which ends a wait for a retry. */
  void onContact(PeerId peer) {
    if (!isLive() && session.parts == 0 && source.prefer(peer)) {
      pulledMs = Math.min(pulledMs, context.nowMs() - RETRY_MS);
    }
  }

  void onConnectionChanged(PeerId peer, boolean isUp) {
    if (peer.equals(keeper())) {
      wake(isUp ? Long.MAX_VALUE : context.nowMs());
      if (isUp) {
        pulledMs = Math.min(pulledMs, context.nowMs() - IDLE_MS);
      } else {
        source.chooseNext();
      }
    }
  }

  boolean isParked() {
    return state instanceof State.Parked;
  }

  /** Returns whether its session is parked, and a report of its keeper calls for a pull. */
  boolean hasNews(long epoch, Set<Long> changed) {
    return state instanceof State.Parked parked
        && (parked.epoch != epoch || changed.contains(session.id));
  }

  /**
   * Resumes the pulls.
   *
   * @param silentSinceMs since when the keeper has failed to respond, or {@link Long#MAX_VALUE}
   */
  void wake(long silentSinceMs) {
    awaitedSinceMs = Math.min(awaitedSinceMs, silentSinceMs);
    if (isParked()) {
      state = State.Active.OPEN;
      pulledMs = Math.min(pulledMs, context.nowMs() - IDLE_MS);
    }
  }

  /** Returns whether the next pull opens a session. */
  boolean isNew() {
    return session.limit == 0;
  }

  /** Opens the session, extends its limit, or shows that this site is alive, if that is due. */
  void pull(TopicSite home, OriginTable origins) {
    PeerId keeper = keeper();
    long wanted = session.consumed + window.bytes();
    long pauseMs = context.nowMs() - pulledMs;
    boolean isAnswered = awaitedSinceMs == Long.MAX_VALUE;
    boolean isDue =
        (!(state instanceof State.Refused) && wanted - session.limit >= window.bytes() / 4)
            || (isAnswered && origins.digest() != pulledDigest && pauseMs >= KeeperHost.TICK_MS)
            || (!isParked() && pauseMs >= (isAnswered ? IDLE_MS : RETRY_MS));
    if (keeper == null || !isDue) {
      return;
    }
    if (!isAnswered) {
      context.dial(keeper);
    }
    boolean continues = session.parts > 0;
    if (continues) {
      state = isAnswered && mayPark(home, origins) ? State.Active.PARKING : State.Active.OPEN;
    }
    session.limit = Math.max(session.limit, wanted);
    pulledMs = context.nowMs();
    pulledDigest = origins.digest();
    awaitedSinceMs = Math.min(awaitedSinceMs, context.nowMs());
    context.send(
        keeper,
        topic,
        new Pull(
            session.id,
            home.name(),
            continues,
            origins.held().copy(),
            List.copyOf(forwarded),
            session.limit,
            home.sharedId(),
            continues ? List.of() : home.all(),
            state == State.Active.PARKING,
            true));
  }

  private boolean mayPark(TopicSite home, OriginTable origins) {
    return home.state() == TopicSite.State.ACTIVE
        && context.nowMs() - session.deliveredMs >= IDLE_MS
        && queue.head() == null
        && origins.digest() == pulledDigest
        && inventory != null
        && Objects.equals(inventory.leader(), keeper())
        && inventory.held().ends().stream().allMatch(origins.held()::has);
  }

  /** Checks what its states promise. It is meant for assertions. */
  boolean holdsInvariants() {
    assert session.consumed <= session.received : "it has taken more than has arrived";
    assert !(state instanceof State.Refused) || inventory == null : "a refusing site is live";
    assert state != State.Active.OPENING || queue.head() == null : "a record outlives its session";
    assert !isParked() || (queue.head() == null && isLive()) : "it is parked although it has work";
    return true;
  }

  boolean awaits(PeerId from, Supply supply) {
    return from.equals(keeper()) && supply.request() == session.id;
  }

  /** Handles a part of the session that it {@link #awaits}. */
  void onSupply(PeerId from, Supply supply) {
    Refusal refusal = supply.refusal();
    Shipment.Inventory latest = supply.inventory();
    if (refusal == Refusal.BUSY || (refusal == null && supply.number() != session.parts)) {
      restart();
    } else if (refusal != null) {
      fail(refusal, explain(refusal, latest));
    } else if (isPermitted(from) && enqueue(supply.shipment())) {
      if (session.parts++ > 0) {
        source.onAnswered(awaitedSinceMs);
      }
      liveSinceMs = isLive() ? liveSinceMs : context.nowMs();
      awaitedSinceMs = Long.MAX_VALUE;
      state =
          state == State.Active.PARKING && latest != null && latest.epoch() != 0
              ? new State.Parked(latest.epoch())
              : State.Active.OPEN;
      if (latest != null) {
        inventory = latest;
        context.topics().addFormerPublishers(topic, latest.formerPublishers());
        source.follow(latest.leader());
      }
    }
  }

  private static String explain(Refusal refusal, Shipment.@Nullable Inventory ordinary) {
    return switch (refusal) {
      case NOT_KEPT -> "does not have the topic with these sites; set the topic's sites again";
      case OTHER_TOPIC ->
          ordinary == null
              ? "has another replicated topic of this name; " + Rivals.REMEDY
              : "has " + Rivals.describe(ordinary.held()) + "; " + Rivals.REMEDY;
      case DENIED -> "refuses, because an access list of the topic there lacks this keeper";
      case SITE_REMOVED -> "refuses, because the topic's sites there do not include this one";
      default -> "refuses, because " + refusal.text();
    };
  }

  private boolean isPermitted(PeerId from) {
    Refusal denial = context.topics().refusalOfSiteKeeper(topic, from);
    if (denial != null) {
      fail(
          null,
          denial == Refusal.DENIED
              ? "is missing from an access list of the topic here"
              : "is not known to have the right 'keep' for the topic");
    }
    return denial == null;
  }

  private boolean enqueue(Shipment shipment) {
    if (shipment.weight() > 0) {
      if (session.received >= session.limit) {
        fail(null, "has sent more than was requested");
        return false;
      }
      session.received += shipment.weight();
      session.deliveredMs = context.nowMs();
    }
    queue.add(shipment);
    return decode();
  }

  private boolean decode() {
    boolean isValid = queue.decode();
    if (!isValid) {
      onInvalid();
    }
    return isValid;
  }

  private void onDecoded(OriginEnd end) {
    if (held().ends().size() < 2 * OriginVector.MAX_ORIGINS) {
      held().raise(end);
    }
  }

  /** Leaves a keeper that has sent a record which is malformed, or is not signed by its author. */
  void onInvalid() {
    context.emit(
        topic, new KeeperEvent.Rejected(Objects.requireNonNull(keeper()), Refusal.INVALID));
    fail(null, "has sent an invalid record");
  }

  private void fail(@Nullable Refusal refusal, String conduct) {
    state = new State.Refused(refusal, "its keeper " + keeper() + " " + conduct, context.nowMs());
    inventory = null;
    awaitedSinceMs = Math.min(awaitedSinceMs, context.nowMs());
    restart();
  }
}
