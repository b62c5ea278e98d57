package io.kaiku.natlab;

import io.kaiku.natlab.SiteEntry.Message;
import io.kaiku.natlab.SiteEntry.Mode;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.simkit.HistoryChecker;
import io.kaiku.simkit.QueueGroupHistoryChecker;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The history of one round of {@link SiteTraffic}. It passes the entries to the history checkers,
 * and follows the progress of each mode from each site to each other site.
 */
final class SiteHistory {
  final int round;

  private final Map<Route, Progress> routes = new LinkedHashMap<>();
  private final HistoryChecker live = new HistoryChecker();
  private final Map<String, HistoryChecker.Subscriber> subscribers = new HashMap<>();
  private final QueueGroupHistoryChecker group = new QueueGroupHistoryChecker();

  /** A checker for the subscription of each site. */
  private final Map<String, DurableHistoryChecker> durable = new LinkedHashMap<>();

  private final List<String> failures = new ArrayList<>();
  private final List<SiteEntry> responses = new ArrayList<>();
  private long unacknowledged;

  private record Route(Mode mode, String from, String to) {
    @Override
    public String toString() {
      return mode + " from " + from + " to " + to;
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

  SiteHistory(int round, List<String> sites) {
    this.round = round;
    for (String to : sites) {
      for (int service = 1; service <= SiteProcess.SERVICES; service++) {
        subscribers.computeIfAbsent(to + "-" + service, live::subscriber);
      }
      durable.computeIfAbsent(to, site -> new DurableHistoryChecker()).requireTopicOrder();
      for (String from : sites) {
        for (Mode mode : Mode.values()) {
          if (!from.equals(to)) {
            routes.put(new Route(mode, from, to), new Progress());
          }
        }
      }
    }
  }

  /** Adds an entry, unless it belongs to another round. */
  void add(SiteEntry entry) {
    Message message = entry.message();
    if (message.round() != round) {
      return;
    }
    var route = new Route(entry.mode(), message.from(), entry.to());
    Progress progress = routes.getOrDefault(route, new Progress());
    var event = new DurableHistoryChecker.Event(message.from(), message.number());
    switch (entry.kind()) {
      case SENT -> {
        progress.sent++;
        onSent(entry.mode(), message, event);
      }
      case ACKNOWLEDGED -> {
        unacknowledged--;
        durable.values().forEach(checker -> checker.acknowledged(event, entry.offset(), false));
      }
      case RECEIVED -> {
        advance(progress, entry);
        onReceived(entry, event);
      }
      case FAILED -> failures.add(route + ": " + entry.detail());
    }
  }

  /** Returns the routes that have not carried a message that was sent after a time. */
  List<String> idleSince(long nanos) {
    return routes.entrySet().stream()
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
    live.verdicts().stream()
        .filter(verdict -> !verdict.isComplete())
        .forEach(verdict -> found.add("live events: " + verdict));
    if (!group.verdict().isAtLeastOnce()) {
      found.add("queue group: " + group.verdict());
    }
    if (unacknowledged != 0) {
      found.add(unacknowledged + " durable events have no acknowledgement");
    }
    durable.forEach(
        (site, checker) -> {
          if (!checker.verdict().isAtLeastOnce()) {
            found.add("durable subscription of " + site + ": " + checker.verdict());
          }
        });
    routes.forEach(
        (route, progress) -> {
          boolean isEchoed = route.mode == Mode.CALL || route.mode == Mode.SUBSTREAM;
          if (isEchoed && progress.received != progress.sent) {
            found.add(route + ": " + progress.received + " echoes of " + progress.sent);
          } else if (route.mode == Mode.SUBSTREAM && !progress.isInOrder) {
            found.add(route + ": out of order");
          }
        });
    return found;
  }

  /** Returns how often the queue group and the durable subscriptions have repeated an event. */
  long repeated() {
    return group.verdict().repeated()
        + durable.values().stream().mapToLong(checker -> checker.verdict().repeated()).sum();
  }

  /**
   * Returns the longest time for which a route carried nothing. The overlay monitor does not count,
   * because its reports are seconds apart.
   */
  double longestPauseSeconds() {
    return Stream.of(Mode.values())
        .filter(mode -> mode != Mode.OVERLAY)
        .map(this::longestPauseSeconds)
        .max(Comparator.naturalOrder())
        .orElseThrow();
  }

  /** Returns the sorted latencies of the calls that began in a period, in milliseconds. */
  long[] callLatencies(long fromNanos, long toNanos) {
    return responses.stream()
        .filter(entry -> entry.message().sentNanos() - fromNanos >= 0)
        .filter(entry -> entry.message().sentNanos() - toNanos < 0)
        .mapToLong(entry -> (entry.nanos() - entry.message().sentNanos()) / 1_000_000)
        .sorted()
        .toArray();
  }

  /** Describes how many messages of each mode have crossed between sites, and the longest pause. */
  @Override
  public String toString() {
    return Stream.of(Mode.values())
        .map(
            mode ->
                String.format(
                    Locale.ROOT,
                    "%s %d (%.1f s)",
                    mode,
                    progressOf(mode).mapToLong(progress -> progress.received).sum(),
                    longestPauseSeconds(mode)))
        .collect(Collectors.joining(", "));
  }

  private double longestPauseSeconds(Mode mode) {
    return progressOf(mode).mapToLong(progress -> progress.longestPauseNanos).max().orElse(0) / 1e9;
  }

  private Stream<Progress> progressOf(Mode mode) {
    return routes.entrySet().stream()
        .filter(each -> each.getKey().mode == mode)
        .map(Map.Entry::getValue);
  }

  private void onSent(Mode mode, Message message, DurableHistoryChecker.Event event) {
    switch (mode) {
      case LIVE -> live.publisher(message.from()).published(message.sentNanos());
      case GROUP -> group.published(message.from(), message.number());
      case DURABLE -> {
        unacknowledged++;
        durable.values().forEach(checker -> checker.published(event));
      }
      default -> {}
    }
  }

  private void onReceived(SiteEntry entry, DurableHistoryChecker.Event event) {
    Message message = entry.message();
    switch (entry.mode()) {
      case LIVE ->
          Objects.requireNonNull(subscribers.get(entry.detail()))
              .delivered(message.from(), message.number(), message.sentNanos());
      case GROUP -> group.handled(message.from(), message.number(), message.key());
      case DURABLE -> {
        DurableHistoryChecker checker = Objects.requireNonNull(durable.get(entry.to()));
        checker.read(event, SiteCluster.DURABLE_TOPIC, entry.offset());
        checker.completed(event, message.key());
      }
      case CALL -> responses.add(entry);
      default -> {}
    }
  }

  private static void advance(Progress progress, SiteEntry entry) {
    long number = entry.message().number();
    if (entry.mode() == Mode.OVERLAY && number == progress.lastNumber) {
      return; // Each snapshot has the latest report, also if that is not new.
    }
    if (progress.received++ > 0) {
      progress.longestPauseNanos =
          Math.max(progress.longestPauseNanos, entry.nanos() - progress.lastNanos);
    }
    progress.isInOrder &= number == progress.lastNumber + 1;
    progress.lastNumber = number;
    progress.lastNanos = entry.nanos();
    progress.lastSentNanos = entry.message().sentNanos();
  }
}
