package io.kaiku.durable.core.rpc;

import java.util.Locale;

/** A limit of a topic at one keeper that ordinary use can reach. */
public enum Limit {
  SIZE(Refusal.SIZE_LIMIT, "bytes of events", "raise max-bytes, or lower max-age"),
  PUBLISHER_EVENTS(Refusal.QUOTA, "events of one publisher", "raise max-events-per-publisher"),
  DEAD_LETTERS(
      Refusal.DEAD_LETTER_QUOTA,
      "dead letters of one consumer",
      "correct its handler, or raise max-dead-letters-per-consumer"),
  STATE(Refusal.STATE_LIMIT, "bytes of positions and other state", "delete unused subscriptions"),
  RESERVED_STATE(
      Refusal.RESERVED_STATE_LIMIT,
      "bytes that subscriptions can reserve for their positions",
      "delete unused subscriptions, or start publishers less often"),
  SUBSCRIPTIONS(Refusal.SUBSCRIPTION_LIMIT, "subscriptions", "delete unused ones"),
  SUBSCRIPTION_NAMES(
      Refusal.NAME_LIMIT, "names of current and deleted subscriptions", "reuse deleted names"),
  CONSUMERS(
      Refusal.CONSUMER_LIMIT,
      "consumers of one subscription",
      "run at most 64, because the others get no work"),
  READERS(
      Refusal.READER_LIMIT,
      "waiting reads of one peer",
      "spread its consumers and replays over more peers"),
  RECIPIENTS(
      Refusal.RECIPIENT_LIMIT, "streams of recipients", "use several postboxes, or lower max-age"),
  EVENT_IDS(
      Refusal.ID_LIMIT,
      "event IDs",
      "shorten the deduplication windows, or use another keeper group"),
  PRODUCERS(
      Refusal.PRODUCER_LIMIT,
      "recent publishers and their unconfirmed batches",
      "start publishers less often"),
  LOG(
      Refusal.LOG_LIMIT,
      "bytes of log since the last checkpoint",
      "check the stores of the keepers"),
  KEYS(Refusal.KEY_LIMIT, "keys of all tables", "delete keys, or give the keepers more memory"),
  TOPICS(Refusal.TOPIC_LIMIT, "topics", "delete unused ones, or use another keeper group");

  private final Refusal refusal;
  private final String unit;
  private final String remedy;

  Limit(Refusal refusal, String unit, String remedy) {
    this.refusal = refusal;
    this.unit = unit;
    this.remedy = remedy;
  }

  /** Returns the refusal at this limit. Its code also identifies the limit on the wire. */
  public Refusal refusal() {
    return refusal;
  }

  /**
   * How much of a limit is used.
   *
   * @param holder the publisher or the subscription that uses the most, or an empty string for a
   *     limit of the whole topic
   */
  public record Usage(Limit limit, long used, long max, String holder) {
    private static final double WARNING_SHARE = 0.8;

    /** Creates the usage of a limit of the whole topic. */
    public Usage(Limit limit, long used, long max) {
      this(limit, used, max, "");
    }

    public boolean isReached() {
      return used >= max;
    }

    /** Returns whether at least 80 % are used. */
    public boolean isHigh() {
      return used >= WARNING_SHARE * max;
    }

    /** Returns the numbers and the remedy as a clause. */
    public String text() {
      return String.format(
          Locale.ROOT,
          "%s uses %,d of %,d %s (%d %%); %s",
          holder.isEmpty() ? "the topic" : holder,
          used,
          max,
          limit.unit,
          (long) (100.0 * used / max),
          limit.remedy);
    }
  }
}
