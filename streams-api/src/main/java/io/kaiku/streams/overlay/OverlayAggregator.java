package io.kaiku.streams.overlay;

import io.kaiku.swarm.peers.PeerInfo;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The overlay as one who watches pieces it together from what members say. Each member has a
 * bounded place of its own, so nobody pushes others out. Times are by the watcher's clock unless it
 * is said otherwise. Not thread-safe.
 */
final class OverlayAggregator {
  private static final int MAX_PEERS = 1_000;
  private static final int MAX_TOPICS = 1_000;
  private static final int MAX_EVENTS = 50;

  /** What is kept of traced events: for each as many arrivals as there are members. */
  private static final int MAX_ARRIVALS = 50_000;

  private static final long MINUTE_MS = 60_000;

  /** An event that a member does not know of so much later has not come to it. */
  private static final long LATE_MS = 3_000;

  /** Others need a moment to hear that somebody subscribes. */
  private static final long SUBSCRIBING_MS = 1_000;

  /** A silent member is gone after so many of its pauses, sooner if nobody is connected to it. */
  private static final int MAX_PAUSES = 5;

  private final String self;
  private final long maxBytes;
  private final long beganMs;
  private final ActivityLog journal = new ActivityLog();
  private final Map<String, Reporter> reporters = new LinkedHashMap<>();

  /** Those that said goodbye in the last minute: a late status does not bring them back. */
  private final Map<String, Reporter> left = new LinkedHashMap<>();

  private final Deque<Handled> handled = new ArrayDeque<>();
  private Map<String, PeerInfo> hearsay = Map.of();
  private long bytes;
  private int traces;

  /** Who was there when it was last looked at, whether each reported, and who was connected. */
  private Map<String, Boolean> former = Map.of();

  private Set<Pair> formerPairs = Set.of();

  /** A member that tells of itself. */
  private static final class Reporter {
    Overlay.Member member;
    int bytes;
    long heardMs;
    long everyMs;

    /** When it said so, by its own clock, as is everything below. */
    long saidMs;

    /** Since when it is known to subscribe to its topics. */
    Map<String, Long> subscribedMs = Map.of();

    /** The traced events that it published, by their ids. */
    final Map<String, Trace> published = new LinkedHashMap<>();

    double newestMs;

    Reporter(Overlay.Member member) {
      this.member = member;
    }

    boolean isSameLife(Overlay.Member now) {
      return Objects.equals(member.startedMs(), now.startedMs());
    }

    boolean isDueToHave(Trace event) {
      Long sinceMs = subscribedMs.get(event.topic);
      return sinceMs != null
          && sinceMs + SUBSCRIBING_MS <= event.atMs
          && event.atMs + LATE_MS <= saidMs;
    }
  }

  /** A traced event and to whom it came. */
  private static final class Trace {
    final String id;
    final String topic;
    final Reporter publisher;
    final double atMs; // by the clock of the publisher
    final long heardMs;
    final Map<String, Overlay.Arrival> arrivals = new HashMap<>();

    Trace(Sighting publication, Reporter publisher, long heardMs) {
      this.publisher = publisher;
      this.id = publication.event();
      this.topic = publication.topic();
      this.atMs = publication.atMs();
      this.heardMs = heardMs;
    }
  }

  /** What all members had in one second. */
  private record Handled(long atMs, long events, long missed) {}

  /** Two connected peers, whoever of them dialed. */
  private record Pair(String one, String other) {
    static Pair of(String a, String b) {
      return a.compareTo(b) < 0 ? new Pair(a, b) : new Pair(b, a);
    }
  }

  /**
   * Nobody is known yet.
   *
   * @param self who watches
   * @param maxBytes what members may say together
   */
  OverlayAggregator(String self, long maxBytes, long nowMs) {
    this.self = self;
    this.maxBytes = maxBytes;
    this.beganMs = nowMs;
  }

  /** A member tells of itself, in so many bytes. */
  void heard(MemberStatus status, int size, long nowMs) {
    Overlay.Member member = status.member();
    Reporter reporter = place(status, size, nowMs);
    if (reporter == null) {
      return;
    }
    count(reporter.member, member, nowMs);
    bytes += size - reporter.bytes;
    reporter.member = member;
    reporter.bytes = size;
    reporter.heardMs = nowMs;
    reporter.everyMs = status.everyMs();
    reporter.saidMs = status.atMs();
    reporter.subscribedMs = subscribed(reporter);
    for (Sighting sighting : status.sightings()) {
      if (sighting.publisher().equals(member.id())) {
        published(reporter, sighting, nowMs);
      } else {
        arrived(member.id(), sighting);
      }
    }
  }

  /** The place of a member; null if there is none for it, or it has said something newer. */
  private @Nullable Reporter place(MemberStatus status, int size, long nowMs) {
    Overlay.Member member = status.member();
    String id = member.id();
    Reporter gone = left.get(id);
    Reporter reporter = reporters.get(id);
    if ((gone != null && gone.isSameLife(member))
        || (reporter != null && status.atMs() <= reporter.saidMs)) {
      return null;
    }
    if (reporter != null && !reporter.isSameLife(member)) {
      forget(reporter);
      reporter = null;
    }
    if (bytes - (reporter == null ? 0 : reporter.bytes) + size > maxBytes) {
      return null;
    }
    if (reporter == null && reporters.size() < MAX_PEERS) {
      reporter = new Reporter(member);
      reporters.put(id, reporter);
      left.remove(id);
      if (nowMs - beganMs > MAX_PAUSES * status.everyMs()) {
        journal.add(nowMs, id, "joined", name(id) + " joined");
      }
    }
    return reporter;
  }

  /** A member says goodbye. */
  void left(String id, long nowMs) {
    Reporter reporter = reporters.get(id);
    if (reporter != null) {
      journal.add(nowMs, id, "left", name(id) + " left");
      forget(reporter);
      reporter.heardMs = nowMs;
      if (left.size() < MAX_PEERS) {
        left.put(id, reporter);
      }
    }
  }

  /** What is known here of peers that do not report. */
  void heardOf(Collection<PeerInfo> peers) {
    Map<String, PeerInfo> all = new HashMap<>();
    peers.forEach(peer -> all.put(peer.peer().toString(), peer));
    hearsay = all;
  }

  /** The overlay now. */
  Overlay at(long nowMs) {
    forgetOld(nowMs);
    List<Overlay.Member> peers =
        Stream.concat(
                reporters.values().stream().map(reporter -> reporter.member), strangers().stream())
            .toList();
    compare(peers, nowMs);
    return new Overlay(
        nowMs,
        self,
        deliveredPercent(),
        p99Ms(),
        missed(),
        peers,
        topics(peers),
        events(),
        journal.notes());
  }

  /** Returns when each reporting member took its newest status, by its own clock, by PeerId. */
  Map<String, Long> reportTimes() {
    Map<String, Long> times = new HashMap<>();
    reporters.forEach((id, reporter) -> times.put(id, reporter.saidMs));
    return Map.copyOf(times);
  }

  /** Counts what a member had and missed since its status before. */
  private void count(Overlay.Member before, Overlay.Member now, long nowMs) {
    Map<String, Overlay.Membership> old = new HashMap<>();
    before.topics().forEach(topic -> old.put(topic.name(), topic));
    boolean isAll = before.topics().size() < MemberStatus.MAX_TOPICS;
    long events = 0;
    long missed = 0;
    for (Overlay.Membership topic : now.topics()) {
      Overlay.Membership last = old.get(topic.name());
      if (last != null || isAll) {
        long had = last == null ? 0 : last.published() + last.received();
        long lost = Math.max(0, topic.missed() - (last == null ? 0 : last.missed()));
        events += Math.max(0, topic.published() + topic.received() - had);
        missed += lost;
        if (lost > 0) {
          journal.missed(nowMs, now.id(), name(now.id()), topic.name(), lost);
        }
      }
    }
    Handled last = handled.peekLast();
    if (last != null && nowMs - last.atMs < 1_000) {
      handled.removeLast();
      handled.add(new Handled(last.atMs, last.events + events, last.missed + missed));
    } else {
      handled.add(new Handled(nowMs, events, missed));
    }
  }

  private static Map<String, Long> subscribed(Reporter reporter) {
    Map<String, Long> since = new HashMap<>();
    for (Overlay.Membership topic : reporter.member.topics()) {
      if (topic.subscribed()) {
        String name = topic.name();
        since.put(name, reporter.subscribedMs.getOrDefault(name, reporter.saidMs));
      }
    }
    return since;
  }

  /** Of all that is kept, no publisher has more than a quarter. */
  private void published(Reporter publisher, Sighting publication, long nowMs) {
    if (publication.atMs() <= publisher.newestMs) {
      return; // told again
    }
    publisher.newestMs = publication.atMs();
    int most = MAX_ARRIVALS / reporters.size();
    Iterator<Trace> own = publisher.published.values().iterator();
    while (own.hasNext() && (traces >= most || publisher.published.size() >= most / 4)) {
      own.next();
      own.remove();
      traces--;
    }
    Trace event = new Trace(publication, publisher, nowMs);
    if (traces < most && publisher.published.putIfAbsent(event.id, event) == null) {
      traces++;
    }
  }

  private void arrived(String peer, Sighting sighting) {
    Reporter publisher = reporters.get(sighting.publisher());
    Trace event = publisher == null ? null : publisher.published.get(sighting.event());
    if (event != null) {
      double afterMs = Math.round(Math.max(0, sighting.atMs() - event.atMs) * 1e3) / 1e3;
      event.arrivals.putIfAbsent(peer, new Overlay.Arrival(peer, sighting.via(), afterMs));
    }
  }

  private void forget(Reporter reporter) {
    reporters.remove(reporter.member.id());
    bytes -= reporter.bytes;
    traces -= reporter.published.size();
    reporter.published.clear();
  }

  private void forgetOld(long nowMs) {
    handled.removeIf(some -> nowMs - some.atMs > MINUTE_MS);
    left.values().removeIf(reporter -> nowMs - reporter.heardMs > MINUTE_MS);
    Set<String> named = new HashSet<>();
    for (Reporter reporter : reporters.values()) {
      reporter.member.connections().forEach(link -> named.add(link.peer()));
      traces -= reporter.published.size();
      reporter.published.values().removeIf(event -> nowMs - event.heardMs > MINUTE_MS);
      traces += reporter.published.size();
    }
    for (Reporter reporter : List.copyOf(reporters.values())) {
      String id = reporter.member.id();
      long silentMs = nowMs - reporter.heardMs;
      if (silentMs > MAX_PAUSES * reporter.everyMs) {
        journal.add(nowMs, id, "lost", name(id) + " says nothing any more");
        forget(reporter);
      } else if (silentMs > 2 * reporter.everyMs && !named.contains(id)) {
        journal.add(nowMs, id, "lost", name(id) + " is gone");
        forget(reporter);
      }
    }
  }

  /** Peers that others name and that do not report, as these others see them. */
  private Collection<Overlay.Member> strangers() {
    Map<String, List<Overlay.Link>> links = new TreeMap<>();
    Map<String, Map<String, List<String>>> meshes = new HashMap<>();
    for (Reporter reporter : reporters.values()) {
      String id = reporter.member.id();
      for (Overlay.Link link : reporter.member.connections()) {
        String peer = link.peer();
        boolean isNew = !links.containsKey(peer);
        if (reporters.containsKey(peer)
            || left.containsKey(peer)
            || (isNew && reporters.size() + links.size() >= MAX_PEERS)) {
          continue;
        }
        links.computeIfAbsent(peer, first -> new ArrayList<>()).add(reversed(link, id));
      }
      for (Overlay.Membership topic : reporter.member.topics()) {
        for (String peer : topic.mesh()) {
          meshes
              .computeIfAbsent(peer, first -> new TreeMap<>())
              .computeIfAbsent(topic.name(), first -> new ArrayList<>())
              .add(id);
        }
      }
    }
    List<Overlay.Member> strangers = new ArrayList<>();
    links.forEach(
        (peer, seen) -> strangers.add(stranger(peer, seen, meshes.getOrDefault(peer, Map.of()))));
    return strangers;
  }

  private static Overlay.Link reversed(Overlay.Link link, String from) {
    return new Overlay.Link(
        from,
        !link.outbound(),
        link.transport(),
        link.rttMs(),
        link.bytesOut(),
        link.bytesIn(),
        null);
  }

  private Overlay.Member stranger(
      String id, List<Overlay.Link> links, Map<String, List<String>> meshes) {
    PeerInfo info = hearsay.get(id);
    return new Overlay.Member(
        id,
        name(id),
        info == null ? "" : info.labels().dataCentre(),
        info == null ? "" : info.software().agentVersion(),
        false,
        null,
        info == null
            ? List.of()
            : info.addresses().stream().map(known -> known.address().toString()).toList(),
        info == null ? List.of() : info.software().protocols(),
        links,
        meshes.entrySet().stream()
            .map(mesh -> new Overlay.Membership(mesh.getKey(), true, mesh.getValue(), 0, 0, 0))
            .toList(),
        List.of());
  }

  private String name(String id) {
    Reporter reporter = reporters.get(id);
    PeerInfo info = hearsay.get(id);
    return reporter != null
        ? reporter.member.name()
        : MemberStatus.nameOf(id, info == null ? "" : info.labels().name());
  }

  /**
   * Notes connections that came and went between peers that were there all the while; of others it
   * is said that they joined or are gone.
   */
  private void compare(List<Overlay.Member> peers, long nowMs) {
    Map<String, Boolean> now = new HashMap<>();
    peers.forEach(peer -> now.put(peer.id(), peer.reports()));
    Set<Pair> pairs = new LinkedHashSet<>();
    for (Overlay.Member peer : peers) {
      for (Overlay.Link link : peer.connections()) {
        if (now.containsKey(link.peer())) {
          pairs.add(Pair.of(peer.id(), link.peer()));
        }
      }
    }
    for (Pair pair : pairs) {
      if (!formerPairs.contains(pair)
          && former.containsKey(pair.one)
          && former.containsKey(pair.other)) {
        String text = name(pair.one) + " and " + name(pair.other) + " are connected";
        journal.add(nowMs, pair.one, "connected", text);
      }
    }
    for (Pair pair : formerPairs) {
      if (!pairs.contains(pair) && isStill(pair.one) && isStill(pair.other)) {
        String text = name(pair.one) + " lost its connection to " + name(pair.other);
        journal.add(nowMs, pair.one, "disconnected", text);
      }
    }
    former = now;
    formerPairs = pairs;
  }

  /** Whether the connection is all that was lost of a peer. */
  private boolean isStill(String id) {
    return reporters.containsKey(id) || Boolean.FALSE.equals(former.get(id));
  }

  private static List<Overlay.Topic> topics(List<Overlay.Member> peers) {
    Map<String, Overlay.Topic> topics = new TreeMap<>();
    for (Overlay.Member peer : peers) {
      for (Overlay.Membership topic : peer.topics()) {
        Overlay.Topic one =
            new Overlay.Topic(
                topic.name(),
                topic.subscribed() ? 1 : 0,
                topic.published(),
                topic.received(),
                topic.missed());
        if (topics.size() < MAX_TOPICS || topics.containsKey(topic.name())) {
          topics.merge(topic.name(), one, OverlayAggregator::sum);
        }
      }
    }
    return List.copyOf(topics.values());
  }

  private static Overlay.Topic sum(Overlay.Topic a, Overlay.Topic b) {
    return new Overlay.Topic(
        a.name(),
        a.peers() + b.peers(),
        a.published() + b.published(),
        a.received() + b.received(),
        a.missed() + b.missed());
  }

  private List<Overlay.Event> events() {
    return traces()
        .sorted(Comparator.comparingDouble((Trace event) -> event.atMs).reversed())
        .limit(MAX_EVENTS)
        .map(
            event ->
                new Overlay.Event(
                    event.id,
                    event.topic,
                    event.publisher.member.id(),
                    (long) event.atMs,
                    event.arrivals.values().stream()
                        .sorted(Comparator.comparingDouble(Overlay.Arrival::afterMs))
                        .toList()))
        .toList();
  }

  private Stream<Trace> traces() {
    return reporters.values().stream().flatMap(reporter -> reporter.published.values().stream());
  }

  /** What came of what was due, and of that what subscribers did not miss. */
  private @Nullable Double deliveredPercent() {
    long due = 0;
    long came = 0;
    for (Trace event : traces().toList()) {
      for (Reporter member : reporters.values()) {
        if (member != event.publisher && member.isDueToHave(event)) {
          due++;
          came += event.arrivals.containsKey(member.member.id()) ? 1 : 0;
        }
      }
    }
    if (due == 0) {
      return null;
    }
    double events = Math.max(1, handled.stream().mapToLong(Handled::events).sum());
    double taken = Math.max(0, 1 - missed() / events);
    return Math.floor(1e4 * taken * came / due) / 1e2;
  }

  private long missed() {
    return handled.stream().mapToLong(Handled::missed).sum();
  }

  private @Nullable Double p99Ms() {
    double[] afterMs =
        traces()
            .flatMap(
                event ->
                    event.arrivals.values().stream()
                        .filter(arrival -> isFar(event.publisher, reporters.get(arrival.peer()))))
            .mapToDouble(Overlay.Arrival::afterMs)
            .sorted()
            .toArray();
    return afterMs.length == 0 ? null : afterMs[(99 * afterMs.length + 99) / 100 - 1];
  }

  /** Whether they run in different data centres. */
  private static boolean isFar(Reporter one, @Nullable Reporter other) {
    String here = one.member.dataCentre();
    String there = other == null ? "" : other.member.dataCentre();
    return !here.isEmpty() && !there.isEmpty() && !here.equals(there);
  }
}
