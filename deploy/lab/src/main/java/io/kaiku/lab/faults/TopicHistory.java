package io.kaiku.lab.faults;

import io.kaiku.simkit.HistoryChecker;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Feeds the history of a live topic, whose subscribers come and go, to a {@link HistoryChecker}.
 */
public final class TopicHistory {
  private final HistoryChecker checker = new HistoryChecker();
  private final Set<String> publishers = new LinkedHashSet<>();
  private final Map<String, HistoryChecker.Subscriber> subscribers = new LinkedHashMap<>();
  private final Set<String> joining = new HashSet<>();
  private final Set<String> departed = new HashSet<>();

  /** Adds a subscriber. It is due no event until it has {@link #joined}. */
  public void joining(String subscriber) {
    subscribers.put(subscriber, checker.subscriber(subscriber));
    joining.add(subscriber);
    publishers.forEach(publisher -> makeOptional(subscriber, publisher));
  }

  public void joined(String subscriber) {
    joining.remove(subscriber);
  }

  /** Records that a subscriber is not due the events that it has not received yet. */
  public void departed(String subscriber) {
    departed.add(subscriber);
  }

  /** Records that only those events of a publisher are due that some subscriber has received. */
  public void cutOff(String publisher) {
    if (publishers.contains(publisher)) {
      checker.publisher(publisher).killed();
    }
  }

  public void sent(LabEvent event) {
    publishers.add(event.sender());
    checker.publisher(event.sender()).published(event.number());
    joining.forEach(subscriber -> makeOptional(subscriber, event.sender()));
  }

  public boolean wasSent(LabEvent event) {
    return publishers.contains(event.sender())
        && event.number() <= checker.publisher(event.sender()).count();
  }

  /** Records a delivery. It ignores a subscriber that has joined in a later round. */
  public void delivered(String subscriber, LabEvent event) {
    HistoryChecker.Subscriber history = subscribers.get(subscriber);
    if (history != null) {
      history.delivered(event.sender(), event.number(), event.number());
    }
  }

  public void missed(String subscriber, long count) {
    HistoryChecker.Subscriber history = subscribers.get(subscriber);
    if (history != null) {
      history.missed(count);
    }
  }

  public HistoryChecker.Verdict verdictOf(String subscriber) {
    return Objects.requireNonNull(subscribers.get(subscriber)).verdict();
  }

  public List<HistoryChecker.Verdict> verdicts() {
    return checker.verdicts();
  }

  /** Returns the events that a subscriber is due, and has neither received nor been notified of. */
  public long outstanding(HistoryChecker.Verdict verdict) {
    return departed.contains(verdict.subscriber()) ? 0 : verdict.lost();
  }

  private void makeOptional(String subscriber, String publisher) {
    HistoryChecker.Subscriber history = subscribers.get(subscriber);
    if (history != null) {
      history.joinedAfter(publisher, checker.publisher(publisher).count());
    }
  }
}
