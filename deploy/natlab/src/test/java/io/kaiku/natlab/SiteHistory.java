package io.kaiku.natlab;

import io.kaiku.lab.faults.History;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Traffic;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The history of one round of {@link SitesCase}, with the progress of each mode between each two
 * sites.
 */
final class SiteHistory {
  private static final List<Traffic> MODES =
      List.of(
          Traffic.NUMBERED,
          Traffic.JOB,
          Traffic.DURABLE,
          Traffic.CALL,
          Traffic.SUBSTREAM,
          Traffic.DATAGRAM,
          Traffic.OVERLAY);

  final int round;

  private final List<String> sites;
  private final History history;
  private final Map<Crossing, Progress> crossings = new LinkedHashMap<>();
  private final Map<Item, Long> sentNanos = new HashMap<>();
  private final List<String> failures = new ArrayList<>();
  private final List<HistoryEntry> responses = new ArrayList<>();

  private record Item(Traffic mode, LabEvent event) {}

  private record Crossing(Traffic mode, String from, String to) {
    @Override
    public String toString() {
      return mode.label() + " from " + from + " to " + to;
    }
  }

  private static final class Progress {
    long sent;
    long received;
    long lastNumber;
    boolean isInOrder = true;
    long lastSentNanos;
    long lastNanos;
    long longestPauseNanos;
  }

  /** Starts a round among the processes of some sites. Each site has a subscription of its name. */
  SiteHistory(int round, List<String> sites, List<String> processes) {
    this.round = round;
    this.sites = sites;
    history = new History(sites, entry -> siteOf(entry.participant()), /* isOrdered= */ true);
    for (String process : processes) {
      IntStream.range(0, SitePart.SERVICES)
          .forEach(bus -> history.addSubscriber(Service.participantOf(process, bus)));
    }
    for (String to : sites) {
      sites.stream()
          .filter(from -> !from.equals(to))
          .forEach(
              from ->
                  MODES.forEach(
                      mode -> crossings.put(new Crossing(mode, from, to), new Progress())));
    }
  }

  /** Returns the site with which the name of a participant or a sender begins. */
  static String siteOf(String name) {
    return name.split("[.+/]", 2)[0];
  }

  /** Adds an entry, unless it belongs to another round. */
  void add(HistoryEntry entry) {
    LabEvent event = entry.event();
    Traffic mode = entry.traffic() == Traffic.BILLING ? Traffic.DURABLE : entry.traffic();
    Kind arrival = isEchoed(mode) ? Kind.ACKNOWLEDGED : Kind.HANDLED;
    if (event.equals(LabEvent.NONE) && (entry.kind() == Kind.HANDLED || entry.kind() == arrival)) {
      failures.add(entry.participant() + " has received altered " + mode.label() + " traffic");
    }
    if (event.round() != round || round == 0) {
      return;
    }
    history.record(entry);
    String to = event.target().isEmpty() ? siteOf(entry.participant()) : event.target();
    var crossing = new Crossing(mode, siteOf(event.sender()), to);
    Progress progress = crossings.getOrDefault(crossing, new Progress());
    if (entry.kind() == Kind.SENT) {
      progress.sent++;
      sentNanos.put(new Item(mode, event), entry.nanos());
    } else if (entry.kind() == Kind.FAILED) {
      failures.add(crossing + "; see the log of " + entry.participant());
    } else if (entry.kind() == arrival) {
      advance(progress, mode, entry);
    }
  }

  /** Returns the crossings that have not carried a message that was sent after a time. */
  List<String> idleSince(long nanos) {
    return crossings.entrySet().stream()
        .filter(each -> each.getValue().received == 0 || each.getValue().lastSentNanos - nanos < 0)
        .map(each -> each.getKey().toString())
        .toList();
  }

  /** Returns the failures of publishes, calls, substreams and flows of datagrams. */
  List<String> failures() {
    return failures;
  }

  /** Returns the violations, on the assumption that all messages have had time to arrive. */
  List<String> violations() {
    List<String> found = new ArrayList<>();
    history.numbered.verdicts().stream()
        .filter(verdict -> !verdict.isComplete())
        .forEach(verdict -> found.add("live events: " + verdict));
    for (String name : consumers()) {
      if (!history.checker(name).verdict().isAtLeastOnce()) {
        found.add("the consumers of " + name + ": " + history.checker(name).verdict());
      }
    }
    long unacknowledged =
        history.count(Kind.SENT, Traffic.DURABLE)
            - history.count(Kind.ACKNOWLEDGED, Traffic.DURABLE);
    if (unacknowledged != 0) {
      found.add(unacknowledged + " durable events have no acknowledgement");
    }
    crossings.forEach(
        (crossing, progress) -> {
          if (isEchoed(crossing.mode) && progress.received != progress.sent) {
            found.add(crossing + ": " + progress.received + " echoes of " + progress.sent);
          } else if (crossing.mode == Traffic.SUBSTREAM && !progress.isInOrder) {
            found.add(crossing + ": out of order");
          }
        });
    return found;
  }

  /** Returns how often the queue group and the durable subscriptions have repeated an event. */
  long repeated() {
    return consumers().stream().mapToLong(name -> history.checker(name).verdict().repeated()).sum();
  }

  /**
   * Returns the longest time for which a crossing carried nothing. The overlay monitor does not
   * count, because its reports are seconds apart.
   */
  double longestPauseSeconds() {
    return MODES.stream()
        .filter(mode -> mode != Traffic.OVERLAY)
        .mapToDouble(this::longestPauseSeconds)
        .max()
        .orElseThrow();
  }

  /** Returns the sorted latencies of the calls that began in a period, in milliseconds. */
  long[] callLatencies(long fromNanos, long toNanos) {
    return responses.stream()
        .filter(
            entry ->
                sentAt(Traffic.CALL, entry) - fromNanos >= 0
                    && sentAt(Traffic.CALL, entry) - toNanos < 0)
        .mapToLong(entry -> (entry.nanos() - sentAt(Traffic.CALL, entry)) / 1_000_000)
        .sorted()
        .toArray();
  }

  /** Describes how many messages of each mode have crossed between sites, and the longest pause. */
  @Override
  public String toString() {
    return MODES.stream()
        .map(
            mode ->
                String.format(
                    Locale.ROOT,
                    "%s %d (%.1f s)",
                    mode.label(),
                    progressOf(mode).mapToLong(progress -> progress.received).sum(),
                    longestPauseSeconds(mode)))
        .collect(Collectors.joining(", "));
  }

  private static boolean isEchoed(Traffic mode) {
    return mode == Traffic.CALL || mode == Traffic.SUBSTREAM;
  }

  /** Returns the names of the queue group's checker and of the subscriptions. */
  private List<String> consumers() {
    return Stream.concat(Stream.of(Traffic.JOB.label()), sites.stream()).toList();
  }

  private double longestPauseSeconds(Traffic mode) {
    return progressOf(mode).mapToLong(progress -> progress.longestPauseNanos).max().orElse(0) / 1e9;
  }

  private Stream<Progress> progressOf(Traffic mode) {
    return crossings.entrySet().stream()
        .filter(each -> each.getKey().mode == mode)
        .map(Map.Entry::getValue);
  }

  private long sentAt(Traffic mode, HistoryEntry arrival) {
    return mode == Traffic.OVERLAY
        ? arrival.value()
        : sentNanos.get(new Item(mode, arrival.event()));
  }

  private void advance(Progress progress, Traffic mode, HistoryEntry entry) {
    long number = mode == Traffic.OVERLAY ? entry.offset() : entry.event().number();
    if (mode == Traffic.OVERLAY && number == progress.lastNumber) {
      return; // Each snapshot has the latest report, also if that is not new.
    }
    if (mode == Traffic.CALL) {
      responses.add(entry);
    }
    if (progress.received++ > 0) {
      progress.longestPauseNanos =
          Math.max(progress.longestPauseNanos, entry.nanos() - progress.lastNanos);
    }
    progress.isInOrder &= number == progress.lastNumber + 1;
    progress.lastNumber = number;
    progress.lastNanos = entry.nanos();
    progress.lastSentNanos = sentAt(mode, entry);
  }
}
