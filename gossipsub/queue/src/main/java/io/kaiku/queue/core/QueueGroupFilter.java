package io.kaiku.queue.core;

import java.util.Collection;
import java.util.List;
import java.util.TreeSet;

/**
 * The events that a member of a queue group handles, as it declares them to the other members.
 *
 * @param subjects the sorted subject patterns, separated by spaces; empty for all events
 * @param type the name of the only subtype that the handler takes; empty for all. Members cannot
 *     route by it, because they do not decode each other's events, so those of one type take all.
 */
public record QueueGroupFilter(String subjects, String type) {
  /** The filter of a member that handles all events. */
  public static final QueueGroupFilter ALL = new QueueGroupFilter("", "");

  /**
   * Stands for a filter that is not known yet, and matches no subject. Release 1.2 sends it in
   * place of a long one.
   */
  static final QueueGroupFilter WITHHELD = new QueueGroupFilter(".", "");

  /** Returns the filter for some patterns, which contain no white space. */
  public static QueueGroupFilter of(Collection<String> patterns, String type) {
    return new QueueGroupFilter(String.join(" ", new TreeSet<>(patterns)), type);
  }

  List<String> patterns() {
    return subjects.isEmpty() ? List.of() : List.of(subjects.split(" ", -1));
  }
}
