package io.kaiku.streams.rpc;

import io.kaiku.streams.CallException;
import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The result of {@link RequestTopic#requestAll}: each responder's answer or failure, by peer ID.
 *
 * @param <R> the response type
 */
public final class Replies<R> {
  private final SortedMap<String, R> values;
  private final SortedMap<String, CallException> failures;

  Replies(Map<String, R> values, Map<String, CallException> failures) {
    this.values = Collections.unmodifiableSortedMap(new TreeMap<>(values));
    this.failures = Collections.unmodifiableSortedMap(new TreeMap<>(failures));
  }

  /** Returns the answers. */
  public SortedMap<String, R> values() {
    return values;
  }

  /** Returns the failures, which include the responders that did not answer in time. */
  public SortedMap<String, CallException> failures() {
    return failures;
  }

  @Override
  public String toString() {
    return "Replies(values=" + values + ", failed=" + failures.keySet() + ")";
  }
}
