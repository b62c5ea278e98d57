package io.kaiku.streams.bus;

import java.util.Collections;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Who has an event, as far as it is known when its stage completes: peers that lag behind are not
 * waited for. This service itself is not among them.
 *
 * @param received the ids of the peers that have it from this service and have confirmed it; of
 *     each other data centre that is one, which passes it on
 * @param sent the ids of those to which it was sent besides: they run another libp2p, which
 *     confirms nothing, or are late
 * @param dataCentres those that it has reached, also through others
 * @param millis from the call of publish until this was known
 */
public record Published(
    List<String> received, List<String> sent, SortedSet<String> dataCentres, long millis) {
  /** Keeps immutable collections. */
  public Published {
    received = List.copyOf(received);
    sent = List.copyOf(sent);
    dataCentres = Collections.unmodifiableSortedSet(new TreeSet<>(dataCentres));
  }

  /**
   * Creates a result from a number of peers. Their ids are empty strings.
   *
   * @deprecated Use the constructor that takes the ids.
   */
  @Deprecated
  public Published(int peers, SortedSet<String> dataCentres, long millis) {
    this(List.of(), Collections.nCopies(peers, ""), dataCentres, millis);
  }

  /**
   * Returns the number of peers that the event was sent to directly, acknowledged or not.
   *
   * @deprecated Use {@link #received()} and {@link #sent()}.
   */
  @Deprecated
  public int peers() {
    return received.size() + sent.size();
  }

  /** A sentence for logs, such as "received by 5 peers in ap, eu, us". */
  @Override
  public String toString() {
    if (received.isEmpty() && sent.isEmpty()) {
      return "no other peer subscribes to it";
    }
    String where = dataCentres.isEmpty() ? "" : " in " + String.join(", ", dataCentres);
    String by = received.isEmpty() ? "" : "received by " + peers(received.size()) + where;
    String to = sent.isEmpty() ? "" : "sent to " + peers(sent.size());
    return by.isEmpty() || to.isEmpty() ? by + to : by + ", " + to + " besides";
  }

  private static String peers(int count) {
    return count == 1 ? "1 peer" : count + " peers";
  }
}
