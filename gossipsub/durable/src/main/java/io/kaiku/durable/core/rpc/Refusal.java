package io.kaiku.durable.core.rpc;

/**
 * The reason for which a keeper refuses a request. The ordinal is the code on the wire, so new
 * reasons go last.
 */
public enum Refusal {
  UNKNOWN("it gave a reason that this release does not know"),
  DENIED("this peer is not on the topic's access list"),
  RETIRED("it is no longer a keeper of the topic"),
  STORE_FAILED("its store has failed; see its log"),
  DISK_FULL("its disk is full"),
  SIZE_LIMIT("the topic has reached its size limit"),
  TOO_MANY("the topic has too many streams, subscriptions or members"),
  INVALID("the batch is malformed, or is not signed by its publisher"),
  EXPIRED("the events are older than the topic's retention"),
  FUTURE("the events' timestamps are more than five minutes ahead of its clock"),
  FORK("it holds other events with the same numbers; a process may have been cloned");

  private final String text;

  Refusal(String text) {
    this.text = text;
  }

  /** Returns whether sending the same batch again cannot help. */
  public boolean isFinal() {
    return this == INVALID || this == EXPIRED || this == FUTURE || this == FORK;
  }

  /** Returns the reason as a clause about a keeper. */
  public String text() {
    return text;
  }
}
