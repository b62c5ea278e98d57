package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import java.util.List;

/**
 * The state of a topic at one keeper. Sizes are numbers of events, unless their name says
 * otherwise.
 *
 * @param upToDate whether all other keepers have recently announced what they hold; otherwise
 *     {@code unavailable} and {@code underReplicated} may be too high
 * @param behind the stable events that this keeper lacks
 * @param unavailable those of them that no keeper has announced; their streams wait
 * @param underReplicated the events of this keeper that do not meet the acknowledgement rule now. A
 *     retired keeper may be wiped when there are none.
 */
public record KeeperStatus(
    Manifest manifest,
    boolean upToDate,
    long bytes,
    int streams,
    long held,
    long behind,
    long unavailable,
    long underReplicated,
    List<Subscription> subscriptions) {

  /**
   * The state of a named subscription.
   *
   * @param lag the stable events after the position of its slowest bucket
   * @param streams the number of streams in its position
   */
  public record Subscription(String name, int members, long lag, int streams) {}
}
