package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesced;
import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.DurableMessage.Renewed;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;

/**
 * Sends each keeper one {@link Renew} a second for all quiescent members of a peer, and wakes a
 * member when that is no longer enough for it. Thread-safe.
 *
 * <p>Waking all members at once can overload the keepers for good. A silent keeper therefore wakes
 * none while the leases are safe, and members that a majority still renews wake a few at a time.
 * Real news reaches a majority, so it is not delayed.
 */
public final class CoalescedHeartbeat {
  /** The time between two calls of {@link #tick}. */
  public static final long INTERVAL_MS = 1_000;

  /** How old a renewal may be. A member thus wakes before its leases end. */
  private static final long MAX_LAG_MS = Leases.DURATION_MS * 2 / 3;

  /** In each tick, one in so many quiescent members may wake without an urgent reason. */
  private static final int WAKE_TICKS = 30;

  private static final int MIN_WAKES_PER_TICK = 4;

  private final long id;
  private final Set<Slot> slots = new LinkedHashSet<>();
  private final Map<PeerId, Link> links = new LinkedHashMap<>();
  private long lastRequest;
  private int wakePermits = MIN_WAKES_PER_TICK;

  /**
   * What a member needs from its keepers.
   *
   * @param accepting the keepers that have sent {@link Quiesced}
   * @param absent the keepers whose return wakes it
   * @param untilMs when it wakes even without news
   */
  record Terms(List<PeerId> accepting, List<PeerId> absent, int majority, long untilMs) {}

  /**
   * What one keeper has done for a member.
   *
   * @param sentMs when the latest request that renewed its leases was sent, or {@link
   *     Long#MIN_VALUE}
   * @param heardMs when the keeper last responded
   */
  record Renewal(PeerId keeper, long sentMs, long heardMs) {}

  private static final class Link {
    final PeerId keeper;
    final Deque<Sent> open = new ArrayDeque<>();
    long heardMs = Long.MIN_VALUE;
    long neededMs;
    List<Vote> due = new ArrayList<>();

    Link(PeerId keeper) {
      this.keeper = keeper;
    }
  }

  private record Sent(long request, long sentMs, List<Vote> votes) {}

  /**
   * One period of quiescence at one keeper. A late response thus never counts for the next period.
   */
  private static final class Vote {
    final Slot slot;
    final Link link;
    final boolean isAccepting;
    boolean isWithdrawn;
    long renewedMs = Long.MIN_VALUE;

    Vote(Slot slot, Link link, Terms terms) {
      this.slot = slot;
      this.link = link;
      this.isAccepting = terms.accepting.contains(link.keeper);
    }

    long heardMs() {
      return Math.max(link.heardMs, slot.sinceMs);
    }

    boolean counts(long nowMs) {
      return isAccepting && !isWithdrawn && nowMs - Math.max(renewedMs, slot.sinceMs) <= MAX_LAG_MS;
    }
  }

  /** The place of one member, which it takes whenever it is quiescent. */
  public final class Slot {
    private final Long client;
    private final Runnable wakeUp;
    private LongConsumer onRenewed = sentMs -> {};
    private List<Vote> votes = List.of();
    private int majority;
    private long sinceMs;
    private long untilMs;

    private Slot(long client, Runnable wakeUp) {
      this.client = client;
      this.wakeUp = wakeUp;
    }

    void enter(Terms terms, long nowMs) {
      synchronized (CoalescedHeartbeat.this) {
        majority = terms.majority;
        sinceMs = nowMs;
        untilMs = terms.untilMs;
        votes =
            Stream.concat(terms.accepting.stream(), terms.absent.stream())
                .map(keeper -> new Vote(this, links.computeIfAbsent(keeper, Link::new), terms))
                .toList();
        slots.add(this);
      }
    }

    /**
     * Sets what receives the latest time at which a request was sent that a majority has renewed.
     * It is called only while the member is quiescent, and must not block.
     */
    void observeRenewals(LongConsumer observer) {
      synchronized (CoalescedHeartbeat.this) {
        onRenewed = observer;
      }
    }

    private void reportRenewal(long sentMs) {
      int renewed = 0;
      for (Vote vote : votes) {
        renewed += vote.renewedMs >= sentMs ? 1 : 0;
      }
      if (renewed >= majority && slots.contains(this)) {
        onRenewed.accept(sentMs);
      }
    }

    /** Stops renewing the member. Call it also when the member's actor ends. */
    public void leave() {
      synchronized (CoalescedHeartbeat.this) {
        slots.remove(this);
      }
    }

    /** Returns the results of the latest period. */
    List<Renewal> renewals() {
      synchronized (CoalescedHeartbeat.this) {
        return votes.stream()
            .filter(vote -> vote.isAccepting)
            .map(vote -> new Renewal(vote.link.keeper, vote.renewedMs, vote.heardMs()))
            .toList();
      }
    }

    /** Stops counting on a keeper, to which the member must send its own requests again. */
    void withdraw(PeerId keeper, long nowMs) {
      synchronized (CoalescedHeartbeat.this) {
        votes.forEach(vote -> vote.isWithdrawn |= vote.link.keeper.equals(keeper));
        wakeIfDue(nowMs);
      }
    }

    private void wakeIfDue(long nowMs) {
      int counting = 0;
      boolean isWanted = nowMs >= untilMs;
      for (Vote vote : votes) {
        counting += vote.counts(nowMs) ? 1 : 0;
        isWanted |=
            vote.isAccepting
                ? !vote.counts(nowMs)
                : (vote.isWithdrawn || vote.link.heardMs > sinceMs);
      }
      if ((counting < majority || (isWanted && wakePermits > 0)) && slots.remove(this)) {
        wakePermits--;
        wakeUp.run();
      }
    }
  }

  /** Creates the heartbeat of a peer, with an ID that is new at each start. */
  public CoalescedHeartbeat(long id) {
    this.id = id;
  }

  /**
   * Returns a slot for a member.
   *
   * @param wakeUp sends it {@link SubscriptionMember.WakeUp}, without blocking or running it
   */
  public Slot slotFor(long client, Runnable wakeUp) {
    return new Slot(client, wakeUp);
  }

  /** Sends the renewals. A keeper without members gets an empty one, which detects its return. */
  public synchronized void tick(
      long nowMs, BiConsumer<PeerId, Renew> sender, Consumer<PeerId> dialer) {
    wakePermits = Math.max(MIN_WAKES_PER_TICK, slots.size() / WAKE_TICKS);
    List.copyOf(slots).forEach(slot -> slot.wakeIfDue(nowMs));
    for (Slot slot : slots) {
      for (Vote vote : slot.votes) {
        vote.link.neededMs = nowMs;
        if (vote.isAccepting && !vote.isWithdrawn) {
          vote.link.due.add(vote);
        }
      }
    }
    links.values().removeIf(link -> link.neededMs != nowMs);
    for (Link link : links.values()) {
      link.open.removeIf(sent -> nowMs - sent.sentMs > MAX_LAG_MS);
      if (!link.open.isEmpty()) {
        dialer.accept(link.keeper);
      }
      send(link, nowMs, sender);
    }
  }

  private void send(Link link, long nowMs, BiConsumer<PeerId, Renew> sender) {
    List<Vote> due = link.due;
    link.due = new ArrayList<>(due.size());
    for (int from = 0; from == 0 || from < due.size(); from += Renew.MAX_MEMBERS) {
      List<Vote> votes = due.subList(from, Math.min(due.size(), from + Renew.MAX_MEMBERS));
      List<Long> members = new ArrayList<>(votes.size());
      votes.forEach(vote -> members.add(vote.slot.client));
      link.open.add(new Sent(++lastRequest, nowMs, votes));
      sender.accept(link.keeper, new Renew(id, lastRequest, members));
    }
  }

  /** Handles a response. A renewal counts from when it was sent, as a heartbeat does. */
  public synchronized void onRenewed(PeerId from, Renewed response, long nowMs) {
    Link link = links.get(from);
    if (link == null || response.client() != id) {
      return;
    }
    for (Iterator<Sent> open = link.open.iterator(); open.hasNext(); ) {
      Sent sent = open.next();
      if (sent.request == response.request()) {
        open.remove();
        link.heardMs = nowMs;
        count(sent, new HashSet<>(response.declined()), nowMs);
      }
    }
  }

  private static void count(Sent sent, Set<Long> declined, long nowMs) {
    for (Vote vote : sent.votes) {
      if (!declined.contains(vote.slot.client)) {
        vote.renewedMs = Math.max(vote.renewedMs, sent.sentMs);
        vote.slot.reportRenewal(sent.sentMs);
      } else {
        vote.isWithdrawn = true;
        vote.slot.wakeIfDue(nowMs);
      }
    }
  }
}
