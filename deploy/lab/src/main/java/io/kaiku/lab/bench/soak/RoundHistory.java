package io.kaiku.lab.bench.soak;

import io.kaiku.lab.faults.History;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.TopicHistory;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.simkit.HistoryChecker;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The history of the events and calls that were sent in one round, and its violations. */
final class RoundHistory {
  private static final List<Traffic> SUBSCRIPTIONS = List.of(Traffic.BILLING, Traffic.AUDIT);

  /** The traffic of which one handler is due each item. */
  private static final List<Traffic> SHARED =
      List.of(
          Traffic.CALL,
          Traffic.ENTITY,
          Traffic.TIMER,
          Traffic.GROUP,
          Traffic.BILLING,
          Traffic.AUDIT);

  final int number;

  private final History history =
      History.of(/* isOrdered= */ false, Traffic.BILLING, Traffic.AUDIT);
  private final TopicHistory numbered = history.numbered;
  private final TopicHistory plain = history.plain;
  private final Set<String> closed = new HashSet<>();
  private final Set<WorkerRole> killed = EnumSet.noneOf(WorkerRole.class);
  private boolean stalled;
  private boolean hasOutage;

  /** Starts a round in which these subscribers are due all events. */
  RoundHistory(int number, Collection<String> subscribers) {
    this.number = number;
    subscribers.forEach(history::addSubscriber);
  }

  void record(HistoryEntry entry) {
    history.record(entry);
    switch (entry.kind()) {
      case CLOSING -> closed.add(entry.participant());
      case KILLED -> killed.add(WorkerRole.of(entry.participant()));
      case OUTAGE -> hasOutage = true;
      case STALLED -> stalled = true;
      default -> {}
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
        || SHARED.stream().anyMatch(traffic -> history.verdictOn(traffic).lost() > 0);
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
    SHARED.forEach(traffic -> addShared(found, traffic, history.verdictOn(traffic)));
    for (Traffic traffic : Traffic.values()) {
      add(
          found,
          traffic.label(),
          "failed",
          mayFail(traffic) ? 0 : history.count(Kind.FAILED, traffic));
      add(
          found,
          traffic.label(),
          "missed",
          mayMiss(traffic) ? 0 : history.count(Kind.MISSED, traffic));
    }
    return found;
  }

  /** Returns what was sent, and the irregularities that need not be violations. */
  Map<String, Long> counts() {
    Map<String, Long> counts = new LinkedHashMap<>();
    counts.put("orderedEvents", history.count(Kind.SENT, Traffic.NUMBERED));
    counts.put("plainEvents", history.count(Kind.SENT, Traffic.PLAIN));
    counts.put("durableEvents", history.count(Kind.SENT, Traffic.DURABLE));
    counts.put("calls", history.count(Kind.SENT, Traffic.CALL));
    counts.put("visits", history.count(Kind.SENT, Traffic.VISIT));
    counts.put("entityCalls", history.count(Kind.SENT, Traffic.ENTITY));
    counts.put("tableWrites", history.count(Kind.HANDLED, Traffic.TABLE));
    counts.put("timers", history.count(Kind.SENT, Traffic.TIMER));
    counts.put("failed", total(Kind.FAILED));
    counts.put("missed", total(Kind.MISSED));
    counts.put(
        "repeated", SHARED.stream().mapToLong(each -> history.verdictOn(each).repeated()).sum());
    counts.put("plainLost", plain.verdicts().stream().mapToLong(plain::outstanding).sum());
    counts.put("stalledRounds", stalled ? 1L : 0L);
    return counts;
  }

  private long total(Kind kind) {
    return Stream.of(Traffic.values()).mapToLong(traffic -> history.count(kind, traffic)).sum();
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
      case CALL, ENTITY -> false;
      case TIMER -> mayLoseOwner();
      case GROUP -> stalled || killed.contains(WorkerRole.SERVICE);
      default -> stalled || hasOutage || killed.contains(WorkerRole.SUBSCRIBER);
    };
  }

  private boolean mayFail(Traffic traffic) {
    return stalled
        || ((traffic == Traffic.ENTITY || traffic == Traffic.TIMER) && mayLoseOwner())
        || (traffic == Traffic.CALL && killed.contains(WorkerRole.SERVICE))
        || ((traffic == Traffic.DURABLE || traffic == Traffic.VISIT) && hasOutage);
  }

  /** Returns whether an owner can have been killed, or been without the keepers of its table. */
  private boolean mayLoseOwner() {
    return stalled
        || hasOutage
        || Stream.of(WorkerRole.SERVICE, WorkerRole.KEEPER, WorkerRole.BORDER)
            .anyMatch(killed::contains);
  }

  private boolean mayMiss(Traffic traffic) {
    return !SUBSCRIPTIONS.contains(traffic) && (stalled || killed.contains(WorkerRole.PUBLISHER));
  }

  private static void add(List<String> found, String where, String problem, long count) {
    if (count > 0) {
      found.add(where + ": " + count + " " + problem);
    }
  }
}
