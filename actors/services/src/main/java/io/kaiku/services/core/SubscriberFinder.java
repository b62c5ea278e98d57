package io.kaiku.services.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.services.core.SubscriberDials.State;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The state machine that connects a peer to subscribers of the topics that it uses. Gossipsub
 * forwards a message only between subscribers, so a topic with few of them does not work on the
 * random connections of peer exchange.
 *
 * <p>Each peer announces its topics in its {@link ServiceOffer}. Within a data centre, each
 * subscriber connects to the next one in the order of PeerIds, which forms a ring. Publishers and
 * subscribers also keep a few connections to subscribers there, and one to a subscriber in each
 * other data centre. Existing connections count, so a topic with many subscribers adds only the
 * ring. A subscriber that cannot be dialed is asked, in the offer, to dial this peer.
 */
public final class SubscriberFinder
    implements Machine<
        SubscriberFinder.Changed, Void, SubscriberFinder.Timer, SubscriberFinder.Event> {
  /** The most subscribers that a peer asks to dial it. */
  private static final int MAX_INVITED = 256;

  /** Beyond this number, a peer leaves the other data centres to those that it is connected to. */
  private static final int MAX_OTHER_DATA_CENTRES = 16;

  /**
   * How long a further subscriber must stay the choice before it is dialed. Otherwise all peers
   * that start together would dial those whose offers arrive first.
   */
  private static final long SETTLE_MS = 2_000;

  private static final long MIN_PLAN_INTERVAL_MS = 20;

  /** Keeps the planning below about a hundredth of a processor. */
  private static final int MATCHES_PER_MS = 200;

  /** The interval of plans while something waits for a time to pass. */
  private static final long POLL_MS = 500;

  /**
   * Every peer receives each announcement, so the mean interval between two grows with the network.
   * The next fields are its bounds, and the time for which a peer may be ahead of it.
   */
  private static final long ANNOUNCE_MS_PER_OFFER = 50;

  private static final int MIN_ANNOUNCE_MS = 1_000;
  private static final int MAX_ANNOUNCE_MS = 30_000;
  private static final int ANNOUNCE_BURST_MS = 8 * MAX_ANNOUNCE_MS;

  /**
   * A topic that this peer has joined, or has recently published to.
   *
   * @param subscribers the connected peers that subscribe, and have the right to
   */
  public record Topic(String name, TopicFilter.Key key, boolean joined, Set<PeerId> subscribers) {}

  /**
   * What stays the same for a peer.
   *
   * @param localLinks the connections to subscribers of its data centre that it wants for a topic
   */
  public record Local(PeerId id, String network, String dataCentre, int localLinks) {}

  /** The state of the local peer, which is read for each plan. */
  public interface View {
    List<Topic> topics();

    /** Returns the offers of the remote peers that subscribe to any topic. */
    Collection<ServiceOffer> offers();

    /** Returns false if the peer of an offer is known to lack the right to a topic. */
    boolean maySubscribe(PeerId peer, String topic);
  }

  /** Reports that the {@link View} has changed. */
  public enum Changed {
    INSTANCE
  }

  /** The timers. Both cause a plan. */
  public enum Timer {
    PLAN,
    POLL
  }

  /** An output for the local peer. */
  public sealed interface Event {}

  /** Requests that the local offer has these topics. */
  public record Announce(TopicFilter topics) implements Event {}

  /** Precedes a dial, which needs the addresses of this offer. */
  public record Dialing(ServiceOffer offer) implements Event {}

  /** Reports the topics that have no connected subscriber yet, but are about to have one. */
  public record Expecting(Set<String> topics) implements Event {}

  /** Reports the neighbours that are the only connected subscriber of a topic in a data centre. */
  public record Needed(Set<PeerId> peers) implements Event {}

  /** Reports once that a topic has no connected subscriber, and a running one cannot be dialed. */
  public record Unreachable(String topic, PeerId subscriber, String failure) implements Event {}

  private final Local self;
  private final TopicFilter.Key invitation;
  private final View view;
  private final Comparator<ServiceOffer> preference;
  private final SubscriberDials dials = new SubscriberDials();
  private final TokenBucket announcements = new TokenBucket(ANNOUNCE_BURST_MS, 1_000, 0);
  private final Set<PeerId> invited = new LinkedHashSet<>();
  private TopicFilter announced;
  private Set<PeerId> needed = Collections.emptySet();
  private Set<String> expected = Collections.emptySet();
  private Map<PeerId, Long> chosenSinceMs = Collections.emptyMap();
  private long nextPlanMs;
  private boolean isPlanScheduled;
  private boolean isPollScheduled;

  /**
   * Creates the machine of a peer.
   *
   * @param announced the topics in the peer's current offer
   */
  public SubscriberFinder(Local self, TopicFilter announced, View view) {
    this.self = self;
    this.invitation = TopicFilter.Key.toBeDialedBy(self.id);
    this.announced = announced;
    this.view = view;
    // The order is the same for all topics, so that they share connections, and differs between
    // peers, so that they spread over the subscribers.
    this.preference =
        Comparator.comparingLong(
            offer ->
                new SplittableRandom(((long) self.id.hashCode() << 32) ^ offer.peer().hashCode())
                    .nextLong());
  }

  @Override
  public void handle(In<Changed, Void, Timer> in, long nowMs, Outbox<Void, Timer, Event> out) {
    switch (in) {
      case In.Do(Changed changed) -> {}
      case In.PeerUp(PeerId peer, var link) -> dials.onConnected(peer, nowMs);
      case In.PeerDown(PeerId peer) -> dials.onDisconnected(peer, nowMs);
      case In.Unreachable(PeerId peer, var why) -> dials.onFailure(peer, why.detail(), nowMs);
      case In.Fired(Timer timer) when timer == Timer.POLL -> isPollScheduled = false;
      case In.Fired(Timer timer) -> {
        isPlanScheduled = false;
        new Plan(nowMs, out).run();
        return;
      }
      default -> throw in.unexpected();
    }
    if (!isPlanScheduled) {
      isPlanScheduled = true;
      out.after(Math.max(0, nextPlanMs - nowMs), Timer.PLAN);
    }
  }

  /** One pass over all topics. */
  private final class Plan {
    private final long nowMs;
    private final Outbox<Void, Timer, Event> out;
    private final Set<String> expecting = new LinkedHashSet<>();
    private final Set<PeerId> onlyLinks = new LinkedHashSet<>();
    private final Set<PeerId> candidates = new LinkedHashSet<>();
    private final Map<PeerId, Long> chosen = new HashMap<>();
    private boolean isWaiting;

    Plan(long nowMs, Outbox<Void, Timer, Event> out) {
      this.nowMs = nowMs;
      this.out = out;
    }

    void run() {
      List<Topic> topics = view.topics();
      List<ServiceOffer> offers =
          view.offers().stream()
              .filter(offer -> !topics.isEmpty() && offer.topics().isOf(self.network))
              .sorted(preference)
              .toList();
      dials.retain(
          offers.stream()
              .map(ServiceOffer::peer)
              .collect(Collectors.toCollection(LinkedHashSet::new)),
          nowMs);
      topics.forEach(topic -> connect(topic, offers));
      if (topics.stream().anyMatch(Topic::joined)) {
        offers.forEach(this::acceptInvitation);
      }
      invited.retainAll(candidates);
      announce(topics, offers.size());
      report();
      long matches = (topics.size() + 10L) * (offers.size() + 10L);
      nextPlanMs = nowMs + MIN_PLAN_INTERVAL_MS + matches / MATCHES_PER_MS;
      if (isWaiting && !isPollScheduled) {
        isPollScheduled = true;
        out.after(POLL_MS, Timer.POLL);
      }
    }

    private void report() {
      chosenSinceMs = chosen;
      if (!expecting.equals(expected)) {
        expected = expecting;
        out.emit(new Expecting(Collections.unmodifiableSet(expecting)));
      }
      if (!onlyLinks.equals(needed)) {
        needed = onlyLinks;
        out.emit(new Needed(Collections.unmodifiableSet(onlyLinks)));
      }
    }

    private void announce(List<Topic> topics, int offers) {
      TopicFilter filter =
          TopicFilter.of(
              self.network,
              Stream.concat(
                      topics.stream().filter(Topic::joined).map(Topic::key).distinct(),
                      invited.stream().map(TopicFilter.Key::toBeDialedBy))
                  .toList());
      if (filter.equals(announced)) {
        return;
      }
      int costMs = Math.clamp(ANNOUNCE_MS_PER_OFFER * offers, MIN_ANNOUNCE_MS, MAX_ANNOUNCE_MS);
      if (announcements.take(costMs, nowMs)) {
        announced = filter;
        out.emit(new Announce(filter));
      } else {
        isWaiting = true;
      }
    }

    private void acceptInvitation(ServiceOffer offer) {
      if (offer.topics().mayContain(invitation)
          && dials.stateOf(offer.peer(), nowMs).compareTo(State.GREETING) > 0
          && offer.topics().isSelective()) {
        isWaiting = true;
        dial(offer);
      }
    }

    private void connect(Topic topic, List<ServiceOffer> offers) {
      NavigableMap<String, List<ServiceOffer>> byDataCentre = new TreeMap<>();
      for (ServiceOffer offer : offers) {
        if (offer.topics().mayContain(topic.key) && isCandidate(topic, offer.peer())) {
          byDataCentre.computeIfAbsent(offer.dataCentre(), first -> new ArrayList<>()).add(offer);
          candidates.add(offer.peer());
        }
      }
      String home = self.dataCentre;
      List<ServiceOffer> local = byDataCentre.getOrDefault(home, List.of());
      if (topic.joined) {
        closeRing(topic, local);
      }
      fill(topic, local, self.localLinks);
      // Taking the labels that follow the local one makes a ring of the data centres too.
      Stream.of(byDataCentre.tailMap(home, false), byDataCentre.headMap(home))
          .map(Map::values)
          .flatMap(Collection::stream)
          .limit(MAX_OTHER_DATA_CENTRES)
          .forEach(remote -> fill(topic, remote, 1));
    }

    /** A connected peer that does not subscribe has left the topic, or has matched falsely. */
    private boolean isCandidate(Topic topic, PeerId peer) {
      return topic.subscribers.contains(peer)
          || (dials.stateOf(peer, nowMs) != State.CONNECTED && view.maySubscribe(peer, topic.name));
    }

    /** Connects to the next subscriber, and to those after it while it cannot be dialed. */
    private void closeRing(Topic topic, List<ServiceOffer> offers) {
      Comparator<ServiceOffer> afterSelf =
          Comparator.comparing((ServiceOffer offer) -> offer.peer().compareTo(self.id) < 0)
              .thenComparing(ServiceOffer::peer);
      for (ServiceOffer next : offers.stream().sorted(afterSelf).toList()) {
        if (topic.subscribers.contains(next.peer())) {
          return;
        }
        pursue(topic, next);
        if (dials.failuresOf(next.peer()) == 0) {
          return;
        }
      }
    }

    /** Connects to a number of candidates, beginning with those that are already under way. */
    private void fill(Topic topic, List<ServiceOffer> offers, int wanted) {
      List<PeerId> linked =
          offers.stream().map(ServiceOffer::peer).filter(topic.subscribers::contains).toList();
      if (linked.size() == 1) {
        onlyLinks.addAll(linked);
      }
      if (linked.size() < wanted) {
        offers.stream()
            .filter(offer -> !linked.contains(offer.peer()))
            .sorted(
                Comparator.comparingInt((ServiceOffer offer) -> dials.failuresOf(offer.peer()))
                    .thenComparing(offer -> dials.stateOf(offer.peer(), nowMs)))
            .limit(wanted - linked.size())
            .forEach(offer -> pursue(topic, offer));
      }
    }

    private void pursue(Topic topic, ServiceOffer offer) {
      PeerId peer = offer.peer();
      isWaiting = true;
      long sinceMs = chosenSinceMs.getOrDefault(peer, nowMs);
      chosen.put(peer, sinceMs);
      if (dials.isUndialable(peer) && invited.size() < MAX_INVITED) {
        invited.add(peer);
      }
      if (topic.subscribers.isEmpty() || nowMs - sinceMs >= SETTLE_MS) {
        dial(offer);
      }
      if (!topic.subscribers.isEmpty()) {
        return;
      }
      if (dials.failuresOf(peer) == 0
          && dials.stateOf(peer, nowMs) != State.IDLE
          && offer.topics().isSelective()) {
        expecting.add(topic.name);
      }
      String failure = dials.pollLastingFailure(peer);
      if (failure != null) {
        out.emit(new Unreachable(topic.name, peer, failure));
      }
    }

    private void dial(ServiceOffer offer) {
      if (dials.begin(offer, nowMs)) {
        out.emit(new Dialing(offer));
        out.dial(offer.peer());
      }
    }
  }
}
