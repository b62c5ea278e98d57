package io.kaiku.lab.bench.soak;

import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.TopicHistory;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.simkit.HistoryChecker;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** The history of the events and calls that were sent in one round, and its violations. */
final class RoundHistory {
  private static final List<Traffic> SUBSCRIPTIONS = List.of(Traffic.BILLING, Traffic.AUDIT);

  final int number;

  private final TopicHistory numbered = new TopicHistory();
  private final TopicHistory plain = new TopicHistory();

  /**
   * The traffic of which one handler is due each item. A call counts as acknowledged if it has
   * succeeded, and an event of the queue group if a subscriber has received it.
   */
  private final Map<Traffic, DurableHistoryChecker> shared = new EnumMap<>(Traffic.class);

  private final Map<Traffic, Long> sent = new EnumMap<>(Traffic.class);
  private final Map<Traffic, Long> failed = new EnumMap<>(Traffic.class);
  private final Map<Traffic, Long> missed = new EnumMap<>(Traffic.class);
  private final Set<String> closed = new HashSet<>();
  private final Set<WorkerRole> killed = EnumSet.noneOf(WorkerRole.class);
  private boolean stalled;
  private boolean hasOutage;

  /** Starts a round in which these subscribers are due all events. */
  RoundHistory(int number, Collection<String> subscribers) {
    this.number = number;
    for (Traffic traffic : List.of(Traffic.CALL, Traffic.GROUP, Traffic.BILLING, Traffic.AUDIT)) {
      shared.put(traffic, new DurableHistoryChecker());
    }
    for (String subscriber : subscribers) {
      record(HistoryEntry.of(subscriber, HistoryEntry.Kind.JOINING));
      record(HistoryEntry.of(subscriber, HistoryEntry.Kind.JOINED));
    }
  }

  void record(HistoryEntry entry) {
    String participant = entry.participant();
    List<TopicHistory> topics = List.of(numbered, plain);
    var event = new DurableHistoryChecker.Event(entry.event().sender(), entry.event().number());
    switch (entry.kind()) {
      case SENT -> onSent(entry, event);
      case ACKNOWLEDGED -> checkersOf(entry.traffic()).forEach(each -> each.acknowledged(event));
      case REFUSED -> checkersOf(entry.traffic()).forEach(each -> each.refused(event));
      case FAILED -> failed.merge(entry.traffic(), 1L, Long::sum);
      case HANDLED -> onHandled(entry, event);
      case MISSED -> {
        missed.merge(entry.traffic(), entry.value(), Long::sum);
        if (entry.traffic() == Traffic.NUMBERED) {
          numbered.missed(participant, entry.value());
        }
      }
      case JOINING -> topics.forEach(topic -> topic.joining(participant));
      case JOINED -> topics.forEach(topic -> topic.joined(participant));
      case CLOSING -> {
        topics.forEach(topic -> topic.departed(participant));
        closed.add(participant);
      }
      case KILLED -> {
        topics.forEach(topic -> topic.departed(participant));
        topics.forEach(topic -> topic.cutOff(participant));
        killed.add(WorkerRole.of(participant));
      }
      case OUTAGE -> hasOutage = true;
      case STALLED -> stalled = true;
    }
    if (stalled) {
      // A bus that closes waits only for seconds until its last events are confirmed.
      closed.forEach(numbered::cutOff);
      closed.clear();
    }
  }

  /** Returns whether a handler has yet to receive an event that it is due. */
  boolean hasOutstanding() {
    return numbered.verdicts().stream().anyMatch(verdict -> numbered.outstanding(verdict) > 0)
        || shared.values().stream().anyMatch(checker -> checker.verdict().lost() > 0);
  }

  /** Returns the violations, on the assumption that all events have had time to arrive. */
  List<String> violations() {
    List<String> found = new ArrayList<>();
    for (HistoryChecker.Verdict verdict : numbered.verdicts()) {
      String where = "numbered events at " + verdict.subscriber();
      int before = found.size();
      add(found, where, "lost", numbered.outstanding(verdict));
      add(found, where, "delivered after an unreported gap", verdict.unannounced());
      add(found, where, "repeated", verdict.duplicated());
      add(found, where, "reordered", verdict.reordered());
      add(found, where, "never published", verdict.invented());
      if (found.size() > before && !verdict.examples().isEmpty()) {
        found.add(found.removeLast() + " (" + verdict.examples().getFirst() + ")");
      }
    }
    for (HistoryChecker.Verdict verdict : plain.verdicts()) {
      String where = "plain events at " + verdict.subscriber();
      add(found, where, "repeated", verdict.duplicated());
      add(found, where, "never published", verdict.invented());
      if (!stalled && plain.outstanding(verdict) > verdict.delivered()) {
        // They are sent at best effort, but a topic that loses most of them does not work.
        add(found, where, "lost, which is most of them", plain.outstanding(verdict));
      }
    }
    shared.forEach((traffic, checker) -> addShared(found, traffic, checker.verdict()));
    failed.forEach(
        (traffic, count) -> add(found, traffic.label(), "failed", mayFail(traffic) ? 0 : count));
    missed.forEach(
        (traffic, count) -> add(found, traffic.label(), "missed", mayMiss(traffic) ? 0 : count));
    return found;
  }

  /** Returns what was sent, and the irregularities that need not be violations. */
  Map<String, Long> counts() {
    Map<String, Long> counts = new LinkedHashMap<>();
    counts.put("orderedEvents", sent.getOrDefault(Traffic.NUMBERED, 0L));
    counts.put("plainEvents", sent.getOrDefault(Traffic.PLAIN, 0L));
    counts.put("durableEvents", sent.getOrDefault(Traffic.DURABLE, 0L));
    counts.put("calls", sent.getOrDefault(Traffic.CALL, 0L));
    counts.put("visits", sent.getOrDefault(Traffic.VISIT, 0L));
    counts.put("failed", failed.values().stream().mapToLong(Long::longValue).sum());
    counts.put("missed", missed.values().stream().mapToLong(Long::longValue).sum());
    counts.put(
        "repeated", shared.values().stream().mapToLong(each -> each.verdict().repeated()).sum());
    counts.put("plainLost", plain.verdicts().stream().mapToLong(plain::outstanding).sum());
    counts.put("stalledRounds", stalled ? 1L : 0L);
    return counts;
  }

  private void onSent(HistoryEntry entry, DurableHistoryChecker.Event event) {
    sent.merge(entry.traffic(), 1L, Long::sum);
    checkersOf(entry.traffic()).forEach(checker -> checker.published(event));
    if (entry.traffic() == Traffic.NUMBERED) {
      numbered.sent(entry.event());
    } else if (entry.traffic() == Traffic.PLAIN) {
      plain.sent(entry.event());
    }
  }

  private void onHandled(HistoryEntry entry, DurableHistoryChecker.Event event) {
    switch (entry.traffic()) {
      case NUMBERED -> {
        numbered.delivered(entry.participant(), entry.event());
        if (numbered.wasSent(entry.event())) {
          checker(Traffic.GROUP).acknowledged(event);
        }
      }
      case PLAIN -> plain.delivered(entry.participant(), entry.event());
      case CALL -> checker(Traffic.CALL).completed(event, "");
      case GROUP -> checker(Traffic.GROUP).completed(event, entry.event().key());
      default -> {
        // The API does not show buckets, but a key always belongs to the same one.
        checker(entry.traffic())
            .started(entry.participant(), entry.event().keyIndex(), entry.value());
        checker(entry.traffic()).completed(event, entry.event().key());
      }
    }
  }

  private void addShared(
      List<String> found, Traffic traffic, DurableHistoryChecker.Verdict verdict) {
    String where = traffic.label();
    add(found, where, "acknowledged but never handled", verdict.lost());
    add(found, where, "handled although never sent, or refused", verdict.invented());
    add(found, where, "repeated", mayRepeat(traffic) ? 0 : verdict.repeated());
    add(found, where, "reordered", traffic == Traffic.GROUP && stalled ? 0 : verdict.reordered());
    add(found, where, "handled with an old token", stalled ? 0 : verdict.fenced());
  }

  private boolean mayRepeat(Traffic traffic) {
    return switch (traffic) {
      case CALL -> false;
      case GROUP -> stalled || killed.contains(WorkerRole.SERVICE);
      default -> stalled || hasOutage || killed.contains(WorkerRole.SUBSCRIBER);
    };
  }

  private boolean mayFail(Traffic traffic) {
    return stalled
        || (traffic == Traffic.CALL && killed.contains(WorkerRole.SERVICE))
        || ((traffic == Traffic.DURABLE || traffic == Traffic.VISIT) && hasOutage);
  }

  private boolean mayMiss(Traffic traffic) {
    return !SUBSCRIPTIONS.contains(traffic) && (stalled || killed.contains(WorkerRole.PUBLISHER));
  }

  /** Returns the checkers that are due what a sender of this traffic sends. */
  private List<DurableHistoryChecker> checkersOf(Traffic traffic) {
    return switch (traffic) {
      case NUMBERED -> List.of(checker(Traffic.GROUP));
      case DURABLE -> SUBSCRIPTIONS.stream().map(this::checker).toList();
      case CALL -> List.of(checker(Traffic.CALL));
      default -> List.of();
    };
  }

  private DurableHistoryChecker checker(Traffic traffic) {
    return Objects.requireNonNull(shared.get(traffic));
  }

  private static void add(List<String> found, String where, String problem, long count) {
    if (count > 0) {
      found.add(where + ": " + count + " " + problem);
    }
  }
}
