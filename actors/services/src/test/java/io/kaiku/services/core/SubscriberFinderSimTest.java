package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.core.SubscriberFinder.Changed;
import io.kaiku.services.core.SubscriberFinder.Event;
import io.kaiku.services.core.SubscriberFinder.Timer;
import io.kaiku.services.core.SubscriberFinder.Topic;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import io.kaiku.simkit.Topology;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Simulates finders whose offers reach all peers within a tenth of a second. */
class SubscriberFinderSimTest {
  private static final String TOPIC = "invoices";

  private final Map<PeerId, Service> services = new LinkedHashMap<>();
  private final Map<PeerId, ServiceOffer> offers = new LinkedHashMap<>();
  private final Map<String, TopicFilter.Key> keys = new HashMap<>();
  private final SimNetwork<Changed, Void, Timer, Event> net =
      SimNetwork.seeded(
          1,
          (id, random) ->
              new SubscriberFinder(
                  new SubscriberFinder.Local(id, of(id).network, of(id).site, 3),
                  TopicFilter.EMPTY,
                  of(id)));
  private boolean isSpreading;

  private final class Service implements SubscriberFinder.View {
    final int index = services.size();
    final String site;
    final String network;
    final Set<String> joined = new TreeSet<>();
    final Set<String> published = new TreeSet<>();
    final List<Event> events = new ArrayList<>();

    Service(String site, String network) {
      this.network = network;
      this.site = site;
    }

    SimPeer<Changed, Void, Timer, Event> peer() {
      return net.peer(index);
    }

    List<Service> subscribersOf(String topic) {
      return peer().neighbours().stream()
          .map(SubscriberFinderSimTest.this::of)
          .filter(other -> other.joined.contains(topic))
          .toList();
    }

    long count(Class<? extends Event> type) {
      return events.stream().filter(type::isInstance).count();
    }

    @Override
    public List<Topic> topics() {
      Set<String> names = new TreeSet<>(joined);
      names.addAll(published);
      return names.stream().map(this::topicOf).toList();
    }

    private Topic topicOf(String name) {
      return new Topic(
          name,
          keys.computeIfAbsent(name, first -> TopicFilter.Key.of(name)),
          joined.contains(name),
          subscribersOf(name).stream().map(other -> other.peer().id()).collect(Collectors.toSet()));
    }

    @Override
    public Collection<ServiceOffer> offers() {
      return offers.values().stream().filter(offer -> of(offer.peer()) != this).toList();
    }

    @Override
    public boolean maySubscribe(PeerId peer, String topic) {
      return true;
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6})
  void everyTopicIsConnectedWithinAndBetweenItsSitesAlsoAfterCrashes(int seed) {
    var random = new SplittableRandom(seed);
    start(90, 1 + seed % 3);
    net.wire(Topology.randomRegular(4));
    List<String> topics = IntStream.range(0, 6).mapToObj(i -> "topic " + i).toList();
    for (Service service : services.values()) {
      for (int i = 0; i < topics.size(); i++) {
        if (random.nextInt(64) < 1 << i) {
          service.joined.add(topics.get(i));
        } else if (random.nextInt(10) == 0) {
          service.published.add(topics.get(i));
        }
      }
    }
    // Its filter matches every topic.
    byte[] full = new byte[16];
    Arrays.fill(full, (byte) -1);
    service(0).joined.clear();
    announce(service(0), new TopicFilter("", Bytes.wrap(full)));
    changeAndRun(8_000);
    topics.forEach(this::assertConnected);

    // The offers of crashed peers stay.
    IntStream.range(0, 25).forEach(i -> net.kill(net.peer(random.nextInt(90))));
    net.runForMs(50_000);
    topics.forEach(this::assertConnected);
  }

  @Test
  void aTopicOfAllPeersAddsAtMostOneDialForEach() {
    start(100, 1);
    net.wire(Topology.randomRegular(8));
    services.values().forEach(service -> service.joined.add(TOPIC));

    changeAndRun(60_000);

    assertConnected(TOPIC);
    assertThat(services.values()).allMatch(one -> one.count(SubscriberFinder.Dialing.class) <= 1);
    long steps = net.stats().steps();
    net.runForMs(60_000);
    assertThat(net.stats().steps()).isEqualTo(steps);
  }

  /** Each of 50 services has 20 replicas, which consume its topic and publish to two others. */
  @Test
  @Tag("long")
  void theDialsOfAThousandPeersDependOnlyOnTheirTopicsAndSites() {
    int sites = 5;
    start(1_000, sites);
    net.wire(Topology.randomRegular(8));
    for (Service replica : services.values()) {
      int service = replica.index / 20;
      replica.joined.add("topic " + service);
      replica.published.addAll(
          List.of("topic " + (service + 1) % 50, "topic " + (service + 7) % 50));
    }

    changeAndRun(60_000);

    IntStream.range(0, 50).forEach(service -> assertConnected("topic " + service));
    int perTopic = 3 + (sites - 1);
    assertThat(services.values())
        .allMatch(one -> one.count(SubscriberFinder.Dialing.class) <= 3 * perTopic + 1)
        .allMatch(one -> one.peer().neighbours().size() < 100);
    long steps = net.stats().steps();
    net.runForMs(60_000);
    assertThat(net.stats().steps()).isEqualTo(steps);
  }

  @Test
  void aPublishWaitsOnlyForTheFirstDialAndARunningSubscriberIsReportedOnce() {
    start(2, 1);
    Service publisher = service(0);
    Service subscriber = service(1);
    net.partition(peer -> peer.index() == 0);
    publisher.published.add(TOPIC);
    subscriber.joined.add(TOPIC);

    changeAndRun(300_000);
    assertThat(publisher.events)
        .filteredOn(SubscriberFinder.Expecting.class::isInstance)
        .containsExactly(
            new SubscriberFinder.Expecting(Set.of(TOPIC)),
            new SubscriberFinder.Expecting(Set.of()));
    assertThat(publisher.count(SubscriberFinder.Dialing.class)).isBetween(5L, 15L);
    assertThat(publisher.count(SubscriberFinder.Unreachable.class)).isZero();

    announce(subscriber, Objects.requireNonNull(offers.get(subscriber.peer().id())).topics());
    net.runForMs(300_000);
    assertThat(publisher.count(SubscriberFinder.Unreachable.class)).isOne();

    net.heal();
    net.runForMs(45_000);
    assertThat(publisher.subscribersOf(TOPIC)).containsExactly(subscriber);
  }

  @Test
  void onlyTheOwnNetworkIsDialedAndTheOnlyLinkIsProtected() {
    start(3, 1, "shop", "shop", "staging");
    service(0).published.add(TOPIC);
    service(1).joined.add(TOPIC);
    service(2).joined.add(TOPIC);

    changeAndRun(60_000);

    assertThat(service(0).peer().neighbours()).containsExactly(service(1).peer().id());
    assertThat(service(2).peer().neighbours()).isEmpty();
    assertThat(service(0).events)
        .contains(new SubscriberFinder.Needed(Set.of(service(1).peer().id())));
  }

  @Test
  void inventedSubscribersCauseAtMostTwoDialsASecond() {
    start(1_000, 10);
    service(0).joined.add(TOPIC);
    for (int i = 1; i < 1_000; i++) {
      net.kill(net.peer(i));
      announce(service(i), TopicFilter.of("", List.of(TopicFilter.Key.of(TOPIC))));
    }

    changeAndRun(120_000);

    assertThat(service(0).count(SubscriberFinder.Dialing.class)).isBetween(100L, 128L + 2 * 120);
  }

  @Test
  void shortLivedTopicsAreAnnouncedAboutOnceASecondAndTheLastChangeIsNotLost() {
    start(1, 1);
    for (int i = 0; i < 3_000; i++) {
      service(0).joined.clear();
      service(0).joined.add("reply " + i);
      changeAndRun(100);
    }
    net.runForMs(2_000);

    assertThat(service(0).count(SubscriberFinder.Announce.class)).isBetween(300L, 545L);
    assertThat(service(0).events.getLast())
        .isEqualTo(
            new SubscriberFinder.Announce(
                TopicFilter.of("", List.of(TopicFilter.Key.of("reply 2999")))));
  }

  private void start(int peers, int sites, String... networks) {
    net.told(
        (peer, event) -> {
          of(peer.id()).events.add(event);
          if (event instanceof SubscriberFinder.Announce(TopicFilter topics)) {
            announce(of(peer.id()), topics);
          }
        });
    for (int i = 0; i < peers; i++) {
      PeerId id = SimPeer.numbered(i);
      services.put(id, new Service("site " + i % sites, i < networks.length ? networks[i] : ""));
      net.add(id);
    }
  }

  private void announce(Service service, TopicFilter topics) {
    PeerId id = service.peer().id();
    offers.put(
        id,
        new ServiceOffer(
            id,
            net.nowMs(),
            service.site,
            List.of(),
            Map.of(),
            topics,
            TopicFilter.EMPTY,
            Bytes.EMPTY));
    if (!isSpreading) {
      isSpreading = true;
      net.after(
          100,
          () -> {
            isSpreading = false;
            changeAll();
          });
    }
  }

  private void changeAll() {
    net.peers().stream()
        .filter(SimPeer::alive)
        .forEach(peer -> net.command(peer, Changed.INSTANCE));
  }

  private void changeAndRun(long durationMs) {
    changeAll();
    net.runForMs(durationMs);
  }

  /** Asserts that each user has a subscriber in each site, from which the others are reached. */
  private void assertConnected(String topic) {
    List<Service> alive = services.values().stream().filter(one -> one.peer().alive()).toList();
    Map<String, List<Service>> bySite =
        alive.stream()
            .filter(one -> one.joined.contains(topic))
            .collect(Collectors.groupingBy(one -> one.site));
    for (Service user : alive) {
      if (user.joined.contains(topic) || user.published.contains(topic)) {
        bySite.forEach(
            (site, subscribers) ->
                assertThat(reachedIn(site, user, topic))
                    .as("%s from peer %d into %s", topic, user.index, site)
                    .containsAll(subscribers));
      }
    }
  }

  private static Set<Service> reachedIn(String site, Service from, String topic) {
    Set<Service> reached = new HashSet<>(Set.of(from));
    Deque<Service> next = new ArrayDeque<>(reached);
    while (!next.isEmpty()) {
      next.remove().subscribersOf(topic).stream()
          .filter(other -> other.site.equals(site) && reached.add(other))
          .forEach(next::add);
    }
    return reached;
  }

  private Service service(int index) {
    return of(net.peer(index).id());
  }

  private Service of(PeerId peer) {
    return Objects.requireNonNull(services.get(peer));
  }
}
