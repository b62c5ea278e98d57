package io.kaiku.durable.core.rpc;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The reason for which a keeper refuses a request. */
public enum Refusal {
  UNKNOWN(1, "it gave a reason that this release does not know"),
  DENIED(2, "this peer is not on the topic's access list"),
  RETIRED(3, "it is no longer a keeper of the topic"),
  STORE_FAILED(4, "its store has failed; see its log"),
  DISK_FULL(5, "its disk is full"),
  SIZE_LIMIT(6, "the topic has reached its size limit"),
  TOO_MANY(7, "the topic has too many streams, subscriptions or members"),
  INVALID(8, "the batch is malformed or too large, or is not signed by its publisher"),
  EXPIRED(9, "the events are older than the topic's retention"),
  FUTURE(10, "the events' timestamps are more than five minutes ahead of its clock"),
  FORK(11, "it holds other events with the same numbers; a process may have been cloned"),
  NOT_KEPT(12, "it is not configured to keep the topic"),
  QUOTA(13, "this peer has reached its quota of events, until some of them expire");

  private final int code;
  private final String text;

  Refusal(int code, String text) {
    this.code = code;
    this.text = text;
  }

  /** Returns the code on the wire, which is 0 for no refusal. */
  static int codeOf(@Nullable Refusal refusal) {
    return refusal == null ? 0 : refusal.code;
  }

  static @Nullable Refusal fromCode(int code) {
    return code == 0
        ? null
        : Stream.of(values()).filter(refusal -> refusal.code == code).findFirst().orElse(UNKNOWN);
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
