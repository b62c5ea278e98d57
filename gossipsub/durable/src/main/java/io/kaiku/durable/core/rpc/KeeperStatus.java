package io.kaiku.durable.core.rpc;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of a topic at one keeper. Sizes are numbers of events, unless their name says
 * otherwise.
 *
 * @param upToDate whether all other keepers have recently announced what they hold; otherwise the
 *     last two sizes can be wrong
 * @param refusal why it refuses new events from every publisher, or null
 * @param oldestMs the timestamp of its oldest event, or 0
 * @param behind the stable events that this keeper lacks
 * @param unavailable those of them that no keeper has announced; their streams wait
 * @param underReplicated the events of this keeper that do not meet the acknowledgement rule now. A
 *     retired keeper may be wiped when it is up to date and there are none.
 */
public record KeeperStatus(
    long version,
    boolean upToDate,
    @Nullable Refusal refusal,
    long bytes,
    int streams,
    long held,
    long oldestMs,
    long behind,
    long unavailable,
    long underReplicated,
    List<Subscription> subscriptions) {
  /** The most subscriptions that a keeper reports. */
  public static final int MAX_SUBSCRIPTIONS = 2_048;

  /**
   * The state of a named subscription.
   *
   * @param lag the stable events after the position of its slowest bucket
   * @param oldestMs the timestamp of the oldest of them that this keeper holds, or 0
   * @param streams the number of streams in its position
   */
  public record Subscription(String name, int members, long lag, long oldestMs, int streams) {}
}
