package io.kaiku.lab.faults;

import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.simkit.DurableHistoryChecker;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Passes the entries of a history to the checkers of their traffic. A test decides which faults in
 * the verdicts it allows.
 */
public final class History {
  /** The traffic beside the named subscriptions of which one handler is due each item. */
  private static final List<Traffic> SHARED =
      List.of(Traffic.CALL, Traffic.GROUP, Traffic.JOB, Traffic.ENTITY, Traffic.TIMER);

  public final TopicHistory numbered = new TopicHistory();
  public final TopicHistory plain = new TopicHistory();

  /**
   * A call counts as acknowledged if it has succeeded, a job if it was sent, and an event of {@link
   * Traffic#GROUP} if a subscriber has received it.
   */
  private final Map<String, DurableHistoryChecker> checkers = new LinkedHashMap<>();

  private final List<DurableHistoryChecker> subscriptions;
  private final Function<HistoryEntry, String> subscriptionOf;
  private final boolean isOrdered;
  private final Map<Long, Event> firstWithId = new HashMap<>();
  private final Map<Kind, Map<Traffic, Long>> counts = new EnumMap<>(Kind.class);

  /**
   * Starts an empty history.
   *
   * @param subscriptions the names of the subscriptions that are due all durable events
   * @param subscriptionOf returns the subscription whose handler has made an entry
   * @param isOrdered whether the durable topic has one order, and one offset for each event
   */
  public History(
      List<String> subscriptions,
      Function<HistoryEntry, String> subscriptionOf,
      boolean isOrdered) {
    SHARED.forEach(traffic -> checkers.put(traffic.label(), new DurableHistoryChecker()));
    subscriptions.forEach(name -> checkers.put(name, new DurableHistoryChecker()));
    this.subscriptions = subscriptions.stream().map(this::checker).toList();
    this.subscriptionOf = subscriptionOf;
    this.isOrdered = isOrdered;
    if (isOrdered) {
      this.subscriptions.forEach(DurableHistoryChecker::requireTopicOrder);
    }
  }

  /** Starts an empty history whose subscriptions are named like their traffic. */
  public static History of(boolean isOrdered, Traffic... subscriptions) {
    return new History(
        Stream.of(subscriptions).map(Traffic::label).toList(),
        entry -> entry.traffic().label(),
        isOrdered);
  }

  /** Adds a subscriber that is due all live events from now on. */
  public void addSubscriber(String name) {
    record(HistoryEntry.of(name, Kind.JOINING));
    record(HistoryEntry.of(name, Kind.JOINED));
  }

  /** Adds the next entry. */
  public void record(HistoryEntry entry) {
    String participant = entry.participant();
    Traffic traffic = entry.traffic();
    List<TopicHistory> topics = List.of(numbered, plain);
    var event = new Event(entry.event().sender(), entry.event().number());
    counts
        .computeIfAbsent(entry.kind(), same -> new EnumMap<>(Traffic.class))
        .merge(traffic, entry.kind() == Kind.MISSED ? entry.value() : 1, Long::sum);
    switch (entry.kind()) {
      case SENT -> onSent(entry, event);
      case ACKNOWLEDGED, DEDUPLICATED -> {
        for (DurableHistoryChecker checker : checkersOf(traffic)) {
          if (isOrdered && traffic == Traffic.DURABLE) {
            checker.acknowledged(event, entry.offset(), entry.kind() == Kind.DEDUPLICATED);
          } else {
            checker.acknowledged(event);
          }
        }
      }
      case REFUSED -> checkersOf(traffic).forEach(checker -> checker.refused(event));
      case HANDLED -> onHandled(entry, event);
      case MISSED -> {
        if (traffic == Traffic.NUMBERED) {
          numbered.missed(participant, entry.value());
        }
      }
      case JOINING -> topics.forEach(topic -> topic.joining(participant));
      case JOINED -> topics.forEach(topic -> topic.joined(participant));
      case CLOSING -> topics.forEach(topic -> topic.departed(participant));
      case KILLED -> {
        topics.forEach(topic -> topic.departed(participant));
        topics.forEach(topic -> topic.cutOff(participant));
      }
      case FAILED, REPLAYED, OUTAGE, STALLED -> {}
    }
  }

  /** Returns the number of such entries, or for {@link Kind#MISSED} that of the missed events. */
  public long count(Kind kind, Traffic traffic) {
    return counts.getOrDefault(kind, Map.of()).getOrDefault(traffic, 0L);
  }

  /** Returns the checker of a subscription, or of the traffic with this label. */
  public DurableHistoryChecker checker(String name) {
    return Objects.requireNonNull(checkers.get(name), name);
  }

  /** Returns the verdict on traffic of which one handler is due each item. */
  public DurableHistoryChecker.Verdict verdictOn(Traffic traffic) {
    return checker(traffic.label()).verdict();
  }

  private void onSent(HistoryEntry entry, Event event) {
    Event first = entry.value() == 0 ? null : firstWithId.putIfAbsent(entry.value(), event);
    for (DurableHistoryChecker checker : checkersOf(entry.traffic())) {
      if (first == null) {
        checker.published(event);
      } else {
        checker.published(event, first);
      }
    }
    switch (entry.traffic()) {
      case NUMBERED -> numbered.sent(entry.event());
      case PLAIN -> plain.sent(entry.event());
      case JOB -> checker(Traffic.JOB.label()).acknowledged(event);
      default -> {}
    }
  }

  private void onHandled(HistoryEntry entry, Event event) {
    LabEvent handled = entry.event();
    switch (entry.traffic()) {
      case NUMBERED -> {
        numbered.delivered(entry.participant(), handled);
        if (numbered.wasSent(handled)) {
          checker(Traffic.GROUP.label()).acknowledged(event);
        }
      }
      case PLAIN -> plain.delivered(entry.participant(), handled);
      case CALL, ENTITY, TIMER -> checker(entry.traffic().label()).completed(event, "");
      case GROUP, JOB -> checker(entry.traffic().label()).completed(event, handled.key());
      case BILLING, AUDIT -> {
        DurableHistoryChecker checker = checker(subscriptionOf.apply(entry));
        if (isOrdered) {
          checker.read(event, Participant.DURABLE_TOPIC, entry.offset());
        }
        // The API does not show buckets, but a key always belongs to the same one.
        checker.started(entry.participant(), handled.keyIndex(), entry.value());
        checker.completed(event, handled.key());
      }
      default -> {}
    }
  }

  /** Returns the checkers that are due what a sender of this traffic sends. */
  private List<DurableHistoryChecker> checkersOf(Traffic traffic) {
    return switch (traffic) {
      case NUMBERED -> List.of(checker(Traffic.GROUP.label()));
      case DURABLE -> subscriptions;
      default -> SHARED.contains(traffic) ? List.of(checker(traffic.label())) : List.of();
    };
  }
}
