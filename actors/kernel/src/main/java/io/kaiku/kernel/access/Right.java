package io.kaiku.kernel.access;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** What a policy can grant. */
public enum Right {
  /** To publish live and durable events on a topic. */
  PUBLISH,
  /** To receive the live events of a topic, and to replay its stored events and dead letters. */
  SUBSCRIBE,
  /** To use one named subscription or queue group of a topic. It includes {@link #SUBSCRIBE}. */
  CONSUME,
  /** To store a topic as one of its keepers. It includes {@link #SUBSCRIBE}. */
  KEEP,
  /** To create a topic that does not exist. */
  CREATE,
  /** To change and delete a topic and any of its subscriptions. It includes {@link #CREATE}. */
  MANAGE,
  /** To call a request topic or an RPC service. */
  CALL,
  /** To respond to such calls. */
  SERVE,
  /** To publish and call in the name of another service, with that service's rights. */
  ACT_FOR;

  /** Returns the word that names it in a policy. */
  public String keyword() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Returns the right that a word names. */
  public static Optional<Right> of(String keyword) {
    return Arrays.stream(values()).filter(right -> right.keyword().equals(keyword)).findFirst();
  }

  /** Returns the words of all rights. */
  public static List<String> keywords() {
    return Arrays.stream(values()).map(Right::keyword).toList();
  }

  boolean includes(Right other) {
    return this == other
        || (other == SUBSCRIBE && (this == CONSUME || this == KEEP))
        || (other == CREATE && this == MANAGE);
  }
}
