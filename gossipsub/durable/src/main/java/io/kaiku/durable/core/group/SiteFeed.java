package io.kaiku.durable.core.group;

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
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The session in which the leader reads a replicated topic from one other site, and what it has
 * received but not yet imported. It uses one keeper of that site, preferably its leader.
 */
final class SiteFeed {
  /** How long a keeper may leave a pull unanswered before another of its site is tried. */
  private static final long PATIENCE_MS = 3_000;

  /** What that time can grow to on a slow link, and how long it is remembered. */
  private static final long MAX_PATIENCE_MS = 96_000;

  /** How long the whole site may be silent before other sites forward its records. */
  private static final long SILENCE_MS = 5_000;

  /** How long it may send nothing of what it has announced, and how often its leader is tried. */
  private static final long STALL_MS = 10_000;

  private static final long RETRY_MS = 1_000;
  private static final long IDLE_PULL_MS = 3_000;

  final String site;
  final FeedQueue queue;

  /** The origins of third sites that it asks for. */
  final Set<Long> forwarded = new TreeSet<>();

  private final GroupContext context;
  private final String topic;
  private final ImportWindows.Window window;
  private @Nullable PeerId keeper;
  private Shipment.@Nullable Inventory inventory;
  private String trouble = "";
  private boolean isDisowned;
  private long session;
  private long number;
  private long received;
  private long consumed;
  private long limit;
  private long pulledDigest;
  private long pulledMs = Long.MIN_VALUE / 2;
  private long chosenMs;
  private long deliveredMs;
  private long liveSinceMs;

  /** The leader that it has last moved to. It may be the only keeper that cannot be reached. */
  private @Nullable PeerId triedLeader;

  private long triedLeaderMs;

  /** When the oldest unanswered pull was sent, or {@link Long#MAX_VALUE}. */
  private long awaitedSinceMs;

  private long patienceMs = PATIENCE_MS;

  /** When a response last took so long that a lesser patience might not have sufficed. */
  private long slowMs;

  SiteFeed(GroupContext context, String topic, String site, ImportWindows.Window window) {
    this.context = context;
    this.topic = topic;
    this.site = site;
    this.window = window;
    this.queue = new FeedQueue(topic, site, this::onDecoded);
    this.awaitedSinceMs = context.nowMs;
    restart();
  }

  /** Discards what it has received, and opens a new session at the next {@link #pull}. */
  void restart() {
    session = context.random.nextLong(1, Batch.MAX_NUMBER);
    number = 0;
    received = 0;
    consumed = 0;
    limit = 0;
    deliveredMs = context.nowMs;
    queue.clear();
  }

  void close() {
    window.close();
  }

  @Nullable PeerId keeper() {
    return keeper;
  }

  /** Returns whether the site answers, so that what it has announced can be expected. */
  boolean isLive() {
    return inventory != null && context.nowMs - SILENCE_MS < awaitedSinceMs;
  }

  /** A response can wait behind the records of other topics, so those count as a sign of life. */
  private long silentSinceMs() {
    return Math.max(
        Math.max(awaitedSinceMs, chosenMs),
        context.sites.suppliedMs.getOrDefault(keeper, Long.MIN_VALUE));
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

  /** Returns whether the site's latest response says that this site is not one of the topic's. */
  boolean isDisowned() {
    return isDisowned;
  }

  /** Returns why the site is not live. */
  String explain() {
    if (!trouble.isEmpty()) {
      return trouble;
    }
    return keeper == null ? "none of its keepers is known" : "its keepers do not respond";
  }

  /** Returns whether the site has recently sent records, or some are waiting here. */
  boolean isDelivering() {
    return queue.head() != null || context.nowMs - deliveredMs < STALL_MS;
  }

  /** Returns whether the site may send or forward the event that follows a number. */
  boolean mayContinue(long origin, long last) {
    return isLive() && held().lastOf(origin) > last && queue.goneUpTo(origin) <= last;
  }

  void removeHead() {
    long weight = queue.remove();
    consumed += weight;
    window.onConsumed(weight);
    decode();
  }

  /** Chooses another keeper if the present one is of no use. */
  void tick() {
    window.tick(context.nowMs);
    if (context.nowMs - slowMs > MAX_PATIENCE_MS) {
      patienceMs = PATIENCE_MS;
    }
    boolean isConnected = context.sites.suppliedMs.containsKey(keeper);
    boolean isFailing = context.nowMs - (isConnected ? patienceMs : PATIENCE_MS) >= silentSinceMs();
    boolean isLeaderless = inventory != null && inventory.leader() == null;
    long triedMs = context.nowMs - chosenMs;
    if (keeper == null
        || isFailing
        || (isLeaderless && triedMs >= PATIENCE_MS)
        || (!trouble.isEmpty() && triedMs >= RETRY_MS)) {
      chooseNext();
      if (isFailing && isConnected && number == 0) {
        // It may have been in the middle of a large record, which the next one will send too.
        patienceMs = Math.min(2 * patienceMs, MAX_PATIENCE_MS);
        slowMs = context.nowMs;
      }
    }
  }

  private void chooseNext() {
    NavigableSet<PeerId> candidates = new TreeSet<>(context.config.policy().keepersIn(site, topic));
    candidates.removeIf(peer -> peer.equals(context.self) || context.isFellow(peer));
    PeerId next = keeper == null ? null : candidates.higher(keeper);
    choose(next != null || candidates.isEmpty() ? next : candidates.getFirst());
  }

  /** Keeps the present keeper if none is given, because announcements expire during an outage. */
  private void choose(@Nullable PeerId next) {
    chosenMs = context.nowMs;
    if (next != null && !next.equals(keeper)) {
      keeper = next;
      restart();
    }
  }

  /** Takes note that a keeper of the site has just been heard, which ends a wait for a retry. */
  void onContact(PeerId peer) {
    if (!isLive() && number == 0 && context.config.policy().keepersIn(site, topic).contains(peer)) {
      choose(peer);
      pulledMs = Math.min(pulledMs, context.nowMs - RETRY_MS);
    }
  }

  void onConnectionChanged(PeerId peer, boolean isUp) {
    if (peer.equals(keeper) && isUp) {
      pulledMs = Math.min(pulledMs, context.nowMs - IDLE_PULL_MS);
    } else if (peer.equals(keeper)) {
      awaitedSinceMs = Math.min(awaitedSinceMs, context.nowMs);
      chooseNext();
    }
  }

  /** Returns whether the next pull opens a session. */
  boolean isNew() {
    return limit == 0;
  }

  /** Opens the session, extends its limit, or shows that this site is alive, if that is due. */
  void pull(String home, OriginTable origins) {
    long wanted = consumed + window.bytes();
    long pauseMs = context.nowMs - pulledMs;
    boolean isAnswered = awaitedSinceMs == Long.MAX_VALUE;
    boolean isDue =
        (trouble.isEmpty() && wanted - limit >= window.bytes() / 4)
            || (isAnswered && origins.digest() != pulledDigest && pauseMs >= KeeperHost.TICK_MS)
            || pauseMs >= (isAnswered ? IDLE_PULL_MS : RETRY_MS);
    if (keeper == null || !isDue) {
      return;
    }
    if (!isAnswered) {
      context.out.dial(keeper);
    }
    limit = Math.max(limit, wanted);
    pulledMs = context.nowMs;
    pulledDigest = origins.digest();
    awaitedSinceMs = Math.min(awaitedSinceMs, context.nowMs);
    context.send(
        keeper,
        topic,
        new Pull(session, home, number > 0, origins.held().copy(), List.copyOf(forwarded), limit));
  }

  boolean awaits(PeerId from, Supply supply) {
    return from.equals(keeper) && supply.request() == session;
  }

  /** Handles a part of the session that it {@link #awaits}. */
  void onSupply(Supply supply) {
    PeerId from = Objects.requireNonNull(keeper);
    Refusal refusal = supply.refusal();
    isDisowned = refusal == Refusal.SITE_REMOVED;
    if (refusal == Refusal.BUSY || (refusal == null && supply.number() != number)) {
      restart();
    } else if (refusal != null) {
      fail("its keeper " + from + explain(refusal));
    } else if (isPermitted(from) && enqueue(supply.shipment())) {
      slowMs =
          number > 0 && context.nowMs - patienceMs / 3 > awaitedSinceMs ? context.nowMs : slowMs;
      number++;
      liveSinceMs = isLive() ? liveSinceMs : context.nowMs;
      awaitedSinceMs = Long.MAX_VALUE;
      trouble = "";
      Shipment.Inventory latest = supply.inventory();
      if (latest != null) {
        inventory = latest;
        context.topics.addFormerPublishers(topic, latest.formerPublishers());
        follow(latest.leader());
      }
    }
  }

  private static String explain(Refusal refusal) {
    return switch (refusal) {
      case NOT_KEPT -> " does not have the topic with these sites; set the topic's sites again";
      case DENIED -> " refuses, because an access list of the topic there lacks this keeper";
      case SITE_REMOVED -> " refuses, because the topic's sites there do not include this one";
      default -> " refuses, because " + refusal.text();
    };
  }

  private boolean isPermitted(PeerId from) {
    Refusal denial = context.topics.refusalOfSiteKeeper(topic, from);
    if (denial != null) {
      fail(
          "its keeper "
              + from
              + (denial == Refusal.DENIED
                  ? " is missing from an access list of the topic here"
                  : " is not known to have the right 'keep' for the topic"));
    }
    return denial == null;
  }

  /**
   * A follower learns of commits later than its leader, and does not judge the confirmations. On a
   * slow link, a move would waste too much.
   */
  private void follow(@Nullable PeerId leader) {
    if (leader != null
        && !leader.equals(keeper)
        && patienceMs == PATIENCE_MS
        && context.config.policy().keepersIn(site, topic).contains(leader)
        && (!leader.equals(triedLeader) || context.nowMs - triedLeaderMs >= STALL_MS)) {
      triedLeader = leader;
      triedLeaderMs = context.nowMs;
      choose(leader);
    }
  }

  private boolean enqueue(Shipment shipment) {
    if (received >= limit && shipment.weight() > 0) {
      fail("its keeper " + keeper + " has sent more than was requested");
      return false;
    }
    received += shipment.weight();
    deliveredMs = shipment.weight() > 0 ? context.nowMs : deliveredMs;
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
    context.emit(topic, new KeeperEvent.Rejected(Objects.requireNonNull(keeper), Refusal.INVALID));
    fail("its keeper " + keeper + " has sent an invalid record");
  }

  private void fail(String cause) {
    trouble = cause;
    inventory = null;
    awaitedSinceMs = Math.min(awaitedSinceMs, context.nowMs);
    restart();
  }
}
