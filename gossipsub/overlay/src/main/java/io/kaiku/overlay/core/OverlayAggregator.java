package io.kaiku.overlay.core;

import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.overlay.core.MemberStatus.Link;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.MemberStatus.Membership;
import io.kaiku.overlay.core.MemberStatus.TraceEvent;
import io.kaiku.overlay.core.OverlayView.Arrival;
import io.kaiku.overlay.core.OverlayView.TopicTotals;
import io.kaiku.overlay.core.OverlayView.TracedEvent;
import io.kaiku.swarm.peers.PeerInfo;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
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
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Aggregates the status reports of members into a view of the network. Not thread-safe.
 *
 * <p>The stored state of each member is bounded separately, so a hostile member cannot displace
 * others. Times are by the watcher's clock unless stated otherwise.
 */
public final class OverlayAggregator {
  private static final int MAX_PEERS = 1_000;
  private static final int MAX_TOPICS = 1_000;
  private static final int MAX_EVENTS = 50;

  /** The limit for stored traces, each of which counts as one arrival per member. */
  private static final int MAX_ARRIVALS = 50_000;

  private static final long MINUTE_MS = 60_000;

  /**
   * The time allowed for a delivery. An event counts as lost at a member if a report that the
   * member created this long after the event does not contain it.
   */
  private static final long DELIVERY_DEADLINE_MS = 3_000;

  /** The time that a subscription needs to reach other peers. */
  private static final long SUBSCRIPTION_DELAY_MS = 1_000;

  /**
   * The number of report intervals after which a silent member is removed. Two suffice if no member
   * is connected to it.
   */
  private static final int MAX_MISSED_REPORTS = 5;

  private final String self;
  private final long maxBytes;
  private final long startedMs;
  private final ActivityLog activity = new ActivityLog();
  private final Map<String, Reporter> reporters = new LinkedHashMap<>();

  /** The names of the members that have failed or left. */
  private final SequencedMap<String, String> formerNames = new LinkedHashMap<>();

  /** Members that left within the last minute. A delayed report must not add them again. */
  private final Map<String, Reporter> left = new LinkedHashMap<>();

  private final Deque<SecondTotals> totals = new ArrayDeque<>();
  private Map<String, PeerInfo> peerstoreEntries = Collections.emptyMap();
  private long bytes;
  private int traces;

  /** The peers of the previous view, each mapped to whether it reported. */
  private Map<String, Boolean> previousPeers = Collections.emptyMap();

  private Set<PeerPair> previousPairs = Collections.emptySet();

  /** The state of a reporting member. */
  private static final class Reporter {
    Member member;
    SiteStatus site = SiteStatus.NONE;
    @Nullable OperationReport operations;
    int bytes;
    long receivedMs;
    long everyMs;

    /**
     * When the latest report was created. This and the following times are by the member's clock.
     */
    long reportedMs;

    /** The time of the first report that listed each subscription. */
    Map<String, Long> subscribedMs = Collections.emptyMap();

    /** The traced events that the member published, by their ids. */
    final Map<String, Trace> published = new LinkedHashMap<>();

    double newestMs;

    Reporter(Member member) {
      this.member = member;
    }

    boolean isSameRun(Member current) {
      return Objects.equals(member.startedMs(), current.startedMs());
    }

    boolean shouldHaveReceived(Trace event) {
      Long sinceMs = subscribedMs.get(event.topic);
      return sinceMs != null
          && sinceMs + SUBSCRIPTION_DELAY_MS <= event.atMs
          && event.atMs + DELIVERY_DEADLINE_MS <= reportedMs;
    }
  }

  /** A traced event and its arrivals. */
  private static final class Trace {
    final String id;
    final String topic;
    final Reporter publisher;
    final double atMs; // By the publisher's clock.
    final long receivedMs;
    final @Nullable EventMetadata metadata;
    final Map<String, Arrival> arrivals = new HashMap<>();

    Trace(TraceEvent publication, Reporter publisher, long receivedMs) {
      this.publisher = publisher;
      this.id = publication.event();
      this.topic = publication.topic();
      this.atMs = publication.atMs();
      this.receivedMs = receivedMs;
      this.metadata = publication.metadata();
    }
  }

  /** The events that all members handled and missed in one second. */
  private record SecondTotals(long atMs, long events, long missed) {}

  /** Two connected peers, in a canonical order. */
  private record PeerPair(String one, String other) {
    static PeerPair of(String a, String b) {
      return a.compareTo(b) < 0 ? new PeerPair(a, b) : new PeerPair(b, a);
    }
  }

  /**
   * Creates an empty aggregator.
   *
   * @param self the ID of the watcher
   * @param maxBytes the limit for the total size of the stored reports
   */
  public OverlayAggregator(String self, long maxBytes, long nowMs) {
    this.self = self;
    this.maxBytes = maxBytes;
    this.startedMs = nowMs;
  }

  /** Applies a sanitised report whose JSON had {@code size} bytes. */
  public void onReport(MemberStatus status, int size, long nowMs) {
    Member member = status.member();
    Reporter reporter = admit(status, size, nowMs);
    if (reporter == null) {
      return;
    }
    countDelta(reporter.member, member, nowMs);
    bytes += size - reporter.bytes;
    reporter.member = member;
    reporter.site = status.site();
    reporter.operations = status.operations();
    reporter.bytes = size;
    reporter.receivedMs = nowMs;
    reporter.everyMs = status.everyMs();
    reporter.reportedMs = status.atMs();
    reporter.subscribedMs = subscriptionTimes(reporter);
    for (TraceEvent trace : status.sightings()) {
      if (trace.publisher().equals(member.id())) {
        onPublished(reporter, trace, nowMs);
      } else {
        onArrived(member.id(), trace);
      }
    }
  }

  /**
   * Returns the stored state of a report's member, or null if there is no room or the report is
   * outdated.
   */
  private @Nullable Reporter admit(MemberStatus status, int size, long nowMs) {
    Member member = status.member();
    String id = member.id();
    Reporter departed = left.get(id);
    Reporter reporter = reporters.get(id);
    if ((departed != null && departed.isSameRun(member))
        || (reporter != null && status.atMs() <= reporter.reportedMs)) {
      return null;
    }
    if (reporter != null && !reporter.isSameRun(member)) {
      removeReporter(reporter);
      reporter = null;
    }
    if (bytes - (reporter == null ? 0 : reporter.bytes) + size > maxBytes) {
      return null;
    }
    if (reporter == null && reporters.size() < MAX_PEERS) {
      reporter = new Reporter(member);
      reporters.put(id, reporter);
      left.remove(id);
      if (nowMs - startedMs > MAX_MISSED_REPORTS * status.everyMs()) {
        activity.add(nowMs, id, "joined", name(id) + " joined");
      }
    }
    return reporter;
  }

  /** Removes a member that has announced its departure. */
  public void onLeft(String id, long nowMs) {
    Reporter reporter = reporters.get(id);
    if (reporter != null) {
      activity.add(nowMs, id, "left", name(id) + " left");
      removeReporter(reporter);
      reporter.receivedMs = nowMs;
      if (left.size() < MAX_PEERS) {
        left.put(id, reporter);
      }
    }
  }

  /** Sets the local knowledge about peers that do not report. */
  public void setPeerstoreEntries(Collection<PeerInfo> peers) {
    Map<String, PeerInfo> all = new HashMap<>();
    peers.forEach(peer -> all.put(peer.peer().toString(), peer));
    peerstoreEntries = all;
  }

  /** Expires old state, and returns the current view. */
  public OverlayView view(long nowMs) {
    expire(nowMs);
    List<Member> peers =
        Stream.concat(
                reporters.values().stream().map(reporter -> reporter.member),
                silentPeers().stream())
            .toList();
    logConnectionChanges(peers, nowMs);
    return new OverlayView(
        nowMs,
        self,
        deliveredPercent(),
        p99Ms(),
        missed(),
        peers,
        topics(peers),
        events(),
        activity.notes(),
        byReporter(reporter -> reporter.reportedMs),
        byReporter(reporter -> reporter.site),
        byReporter(reporter -> reporter.operations));
  }

  /** Returns one value of each reporting member that has it, by its ID. */
  private <T> Map<String, T> byReporter(Function<Reporter, @Nullable T> value) {
    Map<String, T> values = new HashMap<>();
    reporters.forEach(
        (id, reporter) -> values.computeIfAbsent(id, absent -> value.apply(reporter)));
    return Collections.unmodifiableMap(values);
  }

  /** Counts the events that a member has handled and missed since its previous report. */
  private void countDelta(Member before, Member current, long nowMs) {
    Map<String, Membership> old = new HashMap<>();
    before.topics().forEach(topic -> old.put(topic.name(), topic));
    boolean complete = before.topics().size() < MemberStatus.MAX_TOPICS;
    long events = 0;
    long missed = 0;
    for (Membership topic : current.topics()) {
      Membership last = old.get(topic.name());
      if (last != null || complete) {
        long previousEvents = last == null ? 0 : last.published() + last.received();
        long lost = Math.max(0, topic.missed() - (last == null ? 0 : last.missed()));
        events += Math.max(0, topic.published() + topic.received() - previousEvents);
        missed += lost;
        if (lost > 0) {
          activity.missed(nowMs, current.id(), name(current.id()), topic.name(), lost);
        }
      }
    }
    SecondTotals last = totals.peekLast();
    if (last != null && nowMs - last.atMs < 1_000) {
      totals.removeLast();
      totals.add(new SecondTotals(last.atMs, last.events + events, last.missed + missed));
    } else {
      totals.add(new SecondTotals(nowMs, events, missed));
    }
  }

  private static Map<String, Long> subscriptionTimes(Reporter reporter) {
    Map<String, Long> since = new HashMap<>();
    for (Membership topic : reporter.member.topics()) {
      if (topic.subscribed()) {
        String name = topic.name();
        since.put(name, reporter.subscribedMs.getOrDefault(name, reporter.reportedMs));
      }
    }
    return since;
  }

  /** Stores a new trace. One publisher can occupy at most a quarter of the capacity. */
  private void onPublished(Reporter publisher, TraceEvent publication, long nowMs) {
    if (publication.atMs() <= publisher.newestMs) {
      return; // Repeated from an earlier report.
    }
    publisher.newestMs = publication.atMs();
    int maxTraces = MAX_ARRIVALS / reporters.size();
    Iterator<Trace> own = publisher.published.values().iterator();
    while (own.hasNext() && (traces >= maxTraces || publisher.published.size() >= maxTraces / 4)) {
      own.next();
      own.remove();
      traces--;
    }
    Trace event = new Trace(publication, publisher, nowMs);
    if (traces < maxTraces && publisher.published.putIfAbsent(event.id, event) == null) {
      traces++;
    }
  }

  private void onArrived(String peer, TraceEvent trace) {
    Reporter publisher = reporters.get(trace.publisher());
    Trace event = publisher == null ? null : publisher.published.get(trace.event());
    if (event != null) {
      double afterMs = Math.round(Math.max(0, trace.atMs() - event.atMs) * 1e3) / 1e3;
      event.arrivals.putIfAbsent(peer, new Arrival(peer, trace.via(), afterMs));
    }
  }

  private void removeReporter(Reporter reporter) {
    reporters.remove(reporter.member.id());
    formerNames.putLast(reporter.member.id(), reporter.member.name());
    if (formerNames.size() > MAX_PEERS) {
      formerNames.pollFirstEntry();
    }
    bytes -= reporter.bytes;
    traces -= reporter.published.size();
    reporter.published.clear();
  }

  private void expire(long nowMs) {
    totals.removeIf(second -> nowMs - second.atMs > MINUTE_MS);
    left.values().removeIf(reporter -> nowMs - reporter.receivedMs > MINUTE_MS);
    Set<String> referenced = new HashSet<>();
    for (Reporter reporter : reporters.values()) {
      reporter.member.connections().forEach(link -> referenced.add(link.peer()));
      traces -= reporter.published.size();
      reporter.published.values().removeIf(event -> nowMs - event.receivedMs > MINUTE_MS);
      traces += reporter.published.size();
    }
    for (Reporter reporter : List.copyOf(reporters.values())) {
      String id = reporter.member.id();
      long silentMs = nowMs - reporter.receivedMs;
      if (silentMs > MAX_MISSED_REPORTS * reporter.everyMs) {
        activity.add(nowMs, id, "lost", name(id) + " stopped reporting");
        removeReporter(reporter);
      } else if (silentMs > 2 * reporter.everyMs && !referenced.contains(id)) {
        activity.add(nowMs, id, "lost", name(id) + " is gone");
        removeReporter(reporter);
      }
    }
  }

  /** Returns the peers that do not report, as their neighbours describe them. */
  private Collection<Member> silentPeers() {
    Map<String, List<Link>> links = new TreeMap<>();
    Map<String, Map<String, List<String>>> meshes = new HashMap<>();
    for (Reporter reporter : reporters.values()) {
      String id = reporter.member.id();
      for (Link link : reporter.member.connections()) {
        String peer = link.peer();
        boolean isNew = !links.containsKey(peer);
        if (reporters.containsKey(peer)
            || left.containsKey(peer)
            || (isNew && reporters.size() + links.size() >= MAX_PEERS)) {
          continue;
        }
        links.computeIfAbsent(peer, first -> new ArrayList<>()).add(reversed(link, id));
      }
      for (Membership topic : reporter.member.topics()) {
        for (String peer : topic.mesh()) {
          meshes
              .computeIfAbsent(peer, first -> new TreeMap<>())
              .computeIfAbsent(topic.name(), first -> new ArrayList<>())
              .add(id);
        }
      }
    }
    List<Member> silentPeers = new ArrayList<>();
    links.forEach(
        (peer, seen) ->
            silentPeers.add(
                silentPeer(peer, seen, meshes.getOrDefault(peer, Collections.emptyMap()))));
    return silentPeers;
  }

  private static Link reversed(Link link, String from) {
    return new Link(
        from,
        !link.outbound(),
        link.transport(),
        link.rttMs(),
        link.bytesOut(),
        link.bytesIn(),
        null);
  }

  private Member silentPeer(String id, List<Link> links, Map<String, List<String>> meshes) {
    PeerInfo info = peerstoreEntries.get(id);
    return new Member(
        id,
        name(id),
        info == null ? "" : info.labels().dataCentre(),
        info == null ? "" : info.software().agentVersion(),
        false,
        null,
        info == null
            ? List.of()
            : info.addresses().stream()
                .filter(known -> !SiteAddress.is(known.address()))
                .map(known -> known.address().toString())
                .toList(),
        info == null ? List.of() : info.software().protocols(),
        links,
        meshes.entrySet().stream()
            .map(mesh -> new Membership(mesh.getKey(), true, mesh.getValue(), 0, 0, 0, 0, 0, 0, 0))
            .toList(),
        List.of());
  }

  private String name(String id) {
    Reporter reporter = reporters.get(id);
    PeerInfo info = peerstoreEntries.get(id);
    return reporter != null
        ? reporter.member.name()
        : MemberStatus.displayName(
            id, formerNames.getOrDefault(id, info == null ? "" : info.labels().name()));
  }

  /**
   * Logs connections that opened or closed between peers that are in both this view and the
   * previous one. Peers that joined or left have their own log entries. A connection between two
   * peers that had not reported is not new, but was only unknown.
   */
  private void logConnectionChanges(List<Member> peers, long nowMs) {
    Map<String, Boolean> current = new HashMap<>();
    peers.forEach(peer -> current.put(peer.id(), peer.reports()));
    Set<PeerPair> pairs = new LinkedHashSet<>();
    for (Member peer : peers) {
      for (Link link : peer.connections()) {
        if (current.containsKey(link.peer())) {
          pairs.add(PeerPair.of(peer.id(), link.peer()));
        }
      }
    }
    for (PeerPair pair : pairs) {
      if (!previousPairs.contains(pair)
          && previousPeers.containsKey(pair.one)
          && previousPeers.containsKey(pair.other)
          && (previousPeers.get(pair.one) || previousPeers.get(pair.other))) {
        String text = name(pair.one) + " and " + name(pair.other) + " are connected";
        activity.add(nowMs, pair.one, "connected", text);
      }
    }
    for (PeerPair pair : previousPairs) {
      if (!pairs.contains(pair) && isStillPresent(pair.one) && isStillPresent(pair.other)) {
        String text = name(pair.one) + " lost its connection to " + name(pair.other);
        activity.add(nowMs, pair.one, "disconnected", text);
      }
    }
    previousPeers = current;
    previousPairs = pairs;
  }

  /** Returns whether a peer has lost only a connection, instead of having left the network. */
  private boolean isStillPresent(String id) {
    return reporters.containsKey(id) || Boolean.FALSE.equals(previousPeers.get(id));
  }

  private static List<TopicTotals> topics(List<Member> peers) {
    Map<String, TopicTotals> topics = new TreeMap<>();
    for (Member peer : peers) {
      for (Membership topic : peer.topics()) {
        TopicTotals one =
            new TopicTotals(
                topic.name(),
                topic.subscribed() ? 1 : 0,
                topic.published(),
                topic.received(),
                topic.missed(),
                topic.gaps(),
                topic.repaired(),
                topic.unrecovered());
        if (topics.size() < MAX_TOPICS || topics.containsKey(topic.name())) {
          topics.merge(topic.name(), one, OverlayAggregator::sum);
        }
      }
    }
    return List.copyOf(topics.values());
  }

  private static TopicTotals sum(TopicTotals a, TopicTotals b) {
    return new TopicTotals(
        a.name(),
        a.peers() + b.peers(),
        a.published() + b.published(),
        a.received() + b.received(),
        a.missed() + b.missed(),
        a.gaps() + b.gaps(),
        a.repaired() + b.repaired(),
        a.unrecovered() + b.unrecovered());
  }

  private List<TracedEvent> events() {
    return traces()
        .sorted(Comparator.comparingDouble((Trace event) -> event.atMs).reversed())
        .limit(MAX_EVENTS)
        .map(
            event ->
                new TracedEvent(
                    event.id,
                    event.topic,
                    event.publisher.member.id(),
                    (long) event.atMs,
                    event.arrivals.values().stream()
                        .sorted(Comparator.comparingDouble(Arrival::afterMs))
                        .toList(),
                    event.metadata))
        .toList();
  }

  private Stream<Trace> traces() {
    return reporters.values().stream().flatMap(reporter -> reporter.published.values().stream());
  }

  /**
   * Returns the percentage of expected arrivals that occurred, reduced by the share of events that
   * subscribers missed, or null if none were expected yet.
   */
  private @Nullable Double deliveredPercent() {
    long expected = 0;
    long delivered = 0;
    for (Trace event : traces().toList()) {
      for (Reporter member : reporters.values()) {
        if (member != event.publisher && member.shouldHaveReceived(event)) {
          expected++;
          delivered += event.arrivals.containsKey(member.member.id()) ? 1 : 0;
        }
      }
    }
    if (expected == 0) {
      return null;
    }
    double events = Math.max(1, totals.stream().mapToLong(SecondTotals::events).sum());
    double keptFraction = Math.max(0, 1 - missed() / events);
    return Math.floor(1e4 * keptFraction * delivered / expected) / 1e2;
  }

  private long missed() {
    return totals.stream().mapToLong(SecondTotals::missed).sum();
  }

  private @Nullable Double p99Ms() {
    double[] afterMs =
        traces()
            .flatMap(
                event ->
                    event.arrivals.values().stream()
                        .filter(
                            arrival ->
                                inDifferentDataCentres(
                                    event.publisher, reporters.get(arrival.peer()))))
            .mapToDouble(Arrival::afterMs)
            .sorted()
            .toArray();
    return afterMs.length == 0 ? null : afterMs[(99 * afterMs.length + 99) / 100 - 1];
  }

  private static boolean inDifferentDataCentres(Reporter one, @Nullable Reporter other) {
    String here = one.member.dataCentre();
    String there = other == null ? "" : other.member.dataCentre();
    return !here.isEmpty() && !there.isEmpty() && !here.equals(there);
  }
}
