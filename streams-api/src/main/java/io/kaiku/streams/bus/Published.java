package io.kaiku.streams.bus;

import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The result of publishing an event, as known when its stage completes. Slow peers are not waited
 * for, and the publishing service is not listed. An acknowledgement means that a peer has received
 * the event, not that a handler has processed it.
 *
 * @param received the IDs of the direct recipients that acknowledged the event. Each remote data
 *     centre has one direct recipient, which forwards it.
 * @param sent the IDs of the other direct recipients: slow peers, and other libp2p implementations,
 *     which send no acknowledgements
 * @param dataCentres the data centres that the event reached, directly or through other peers
 * @param millis the time from the call of {@code publish} to this result. The events of a batch
 *     share one result, which counts from the first of them.
 * @param stored the position of the event if the topic is durable. Live subscribers receive such an
 *     event after this result, so it lists no recipients.
 */
public record Published(
    List<String> received,
    List<String> sent,
    SortedSet<String> dataCentres,
    long millis,
    Optional<Stored> stored) {
  /** Copies the collections. */
  public Published {
    received = List.copyOf(received);
    sent = List.copyOf(sent);
    dataCentres = Collections.unmodifiableSortedSet(new TreeSet<>(dataCentres));
  }

  /** Creates the result of a live event. */
  public Published(
      List<String> received, List<String> sent, SortedSet<String> dataCentres, long millis) {
    this(received, sent, dataCentres, millis, Optional.empty());
  }

  /** Returns a summary for logs, such as "received by 5 peers in ap, eu, us". */
  @Override
  public String toString() {
    if (stored.isPresent()) {
      return stored.get().toString();
    }
    if (received.isEmpty() && sent.isEmpty()) {
      return "no other peer subscribes to it";
    }
    String dataCentreList = dataCentres.isEmpty() ? "" : " in " + String.join(", ", dataCentres);
    String receivedPart =
        received.isEmpty() ? "" : "received by " + peers(received.size()) + dataCentreList;
    String sentPart = sent.isEmpty() ? "" : "sent to " + peers(sent.size());
    return receivedPart.isEmpty() || sentPart.isEmpty()
        ? receivedPart + sentPart
        : receivedPart + ", and also " + sentPart;
  }

  private static String peers(int count) {
    return count == 1 ? "1 peer" : count + " peers";
  }
}
