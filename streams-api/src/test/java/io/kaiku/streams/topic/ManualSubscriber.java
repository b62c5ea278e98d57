package io.kaiku.streams.topic;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/** A subscriber whose demand the test controls, and which records all signals. */
final class ManualSubscriber implements Flow.Subscriber<Received> {
  private final List<Received> events = new ArrayList<>();
  private Flow.@Nullable Subscription subscription;
  private long initialDemand;
  private @Nullable Throwable error;
  private boolean complete;

  /** Creates a subscriber with this initial demand. */
  public ManualSubscriber(long initialDemand) {
    this.initialDemand = initialDemand;
  }

  /** Returns a subscriber with unbounded demand. */
  public static ManualSubscriber eager() {
    return new ManualSubscriber(Long.MAX_VALUE);
  }

  /** Requests more events. */
  public void request(long more) {
    Flow.Subscription current;
    synchronized (this) {
      current = subscription;
      initialDemand = current == null ? initialDemand + more : initialDemand;
    }
    if (current != null) {
      current.request(more);
    }
  }

  public synchronized List<Received> events() {
    return List.copyOf(events);
  }

  /** Returns the payloads as text. */
  public synchronized List<String> texts() {
    List<String> texts = new ArrayList<>();
    for (Received event : events) {
      if (event instanceof TopicMessage message) {
        texts.add(message.data().utf8());
      }
    }
    return texts;
  }

  /** Returns the total number of events reported as missed. */
  public synchronized long missed() {
    long missed = 0;
    for (Received event : events) {
      missed += event instanceof Received.Missed(long count) ? count : 0;
    }
    return missed;
  }

  public synchronized @Nullable Throwable error() {
    return error;
  }

  public synchronized boolean isComplete() {
    return complete;
  }

  @Override
  public void onSubscribe(Flow.Subscription offered) {
    long first;
    synchronized (this) {
      subscription = offered;
      first = initialDemand;
    }
    if (first > 0) {
      offered.request(first);
    }
  }

  @Override
  public synchronized void onNext(Received event) {
    events.add(event);
  }

  @Override
  public synchronized void onError(Throwable cause) {
    error = cause;
  }

  @Override
  public synchronized void onComplete() {
    complete = true;
  }
}
