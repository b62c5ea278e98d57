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
  NOT_KEPT(
      12, "it is not configured to keep the topic, or its keepers still need `kaiku group found`"),
  QUOTA(13, "the publisher has reached its quota of events, until some of them expire"),
  STREAM_LIMIT(
      14,
      "the topic has too many streams; each start of a publisher makes one, which counts for three"
          + " times max-age"),
  PUBLISHER_STREAM_LIMIT(
      15,
      "the publisher has too many streams in the topic; each of its starts makes one, which counts"
          + " for three times max-age"),
  SUBSCRIPTION_LIMIT(16, "the topic has too many subscriptions; delete unused ones"),
  NAME_LIMIT(17, "the topic has too many names of subscriptions; reuse the name of a deleted one"),
  CONSUMER_LIMIT(18, "the subscription has too many consumers"),
  RESERVED_STATE_LIMIT(
      19, "the topic has no room for the position of another subscription; delete unused ones"),
  STATE_LIMIT(20, "the topic has no room for further positions; delete unused subscriptions"),
  DEAD_LETTER_QUOTA(
      21,
      "the consumer has reached its quota of dead letters; raise max-dead-letters-per-consumer"),
  CLOCK_BEHIND(22, "its clock shows a time whose events have already expired; correct the clock"),
  READER_LIMIT(23, "a peer has too many consumers and replays of the topic, which delays them"),
  NO_LEADER(24, "its group has no leader, which needs a majority of the keepers"),
  BUSY(25, "it has more events waiting than it can order at the moment"),
  ID_LIMIT(26, "it remembers too many event IDs; shorten the deduplication windows"),
  PRODUCER_LIMIT(27, "too many publishers have started in the last half hour"),
  LOG_LIMIT(28, "its group's log is full, because too few keepers can write to their stores"),
  TOPIC_LIMIT(29, "it has too many topics"),
  RULE_UNMET(
      30,
      "a majority of its group no longer has the copies or data centres that the topic requires"),
  NO_OFFSETS(31, "the topic has publisher order, so its events have no offsets"),
  BEYOND_END(32, "the offset lies beyond the end of the topic"),
  TOO_LATE(33, "the batch is so old that it no longer knows whether it has stored it"),
  RECIPIENT_LIMIT(34, "the postbox has too many recipients with recent messages"),
  NO_RIGHT_TO_PUBLISH(35, "the policy does not grant this peer the right 'publish' for the topic"),
  NO_RIGHT_TO_READ(36, "the policy does not grant this peer the right 'subscribe' for the topic"),
  NO_RIGHT_TO_CONSUME(
      37, "the policy does not grant this peer the right 'consume' for the subscription"),
  NO_RIGHT_TO_MANAGE(38, "the policy does not grant this peer the right 'manage' for the topic"),
  NO_RIGHT_TO_KEEP(39, "the policy does not grant this peer the right 'keep' for the topic"),
  POLICY_PENDING(40, "it has no policy yet, or no certificate of this peer"),
  KEEPER_DENIED(41, "the policy does not grant it the right 'keep' for the topic"),
  SITE_REMOVED(42, "the site has been removed from the topic"),
  SITE_RECOVERING(
      43,
      "its site is new or restored, and first imports what the other sites have; if one of them"
          + " is lost, remove it from the topic, or run kaiku topics resume"),
  SUBJECTS_CHANGED(
      49, "the subscription has changed its subjects, which this consumer's release cannot follow"),
  OTHER_SITE(44, "it keeps the topic for another site"),
  OTHER_TOPIC(50, "it has another topic of the same name"),
  UNCONVERTED(51, "the topic still has publisher order; run kaiku topics convert"),
  EVENT_LIMIT(52, "the topic has its maximum number of events"),
  KEY_LIMIT(
      55,
      "its tables have as many keys as its heap allows; delete keys, or give the keepers more"
          + " memory"),
  TABLE_SIZE_LIMIT(
      62, "the rows of the table have reached its size limit; delete keys, or raise max-bytes"),
  NO_KEY(56, "the topic is a table, and the event has no key"),
  NO_CONDITIONS(
      57,
      "every site writes the table, so none can decide a condition, a fencing token or a timer; use"
          + " a table with a home site"),
  TIMER_EXPIRES(63, "the keys of the table expire, so it could lose a timer"),
  NOT_HOME(58, "another site is the home of the table, and takes its writes"),
  NO_TABLE(59, "the topic is not a table"),
  ROW_MISSING(
      60, "it has yet to copy or repair the row; if no copy is left, kaiku store give-up skips it"),
  NOT_IMPORTED(
      61, "its site has yet to import this peer's latest write from the table's home site"),
  WORK_QUEUE_UNKNOWN(54, "the topic is a work queue, which this consumer's release cannot serve"),
  SUBJECTS_FIXED(
      53,
      "the topic is a work queue, whose subscriptions keep their subjects; delete the subscription"
          + " and create it again, which loses no event");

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

  /** Returns the nearest reason that every release knows. Messages carry both. */
  public Refusal general() {
    return switch (this) {
      case STREAM_LIMIT,
          PUBLISHER_STREAM_LIMIT,
          SUBSCRIPTION_LIMIT,
          NAME_LIMIT,
          CONSUMER_LIMIT,
          READER_LIMIT,
          ID_LIMIT,
          PRODUCER_LIMIT,
          TOPIC_LIMIT,
          RECIPIENT_LIMIT,
          SUBJECTS_CHANGED,
          WORK_QUEUE_UNKNOWN,
          RESERVED_STATE_LIMIT,
          STATE_LIMIT ->
          TOO_MANY;
      case NO_RIGHT_TO_PUBLISH,
          NO_RIGHT_TO_READ,
          NO_RIGHT_TO_CONSUME,
          NO_RIGHT_TO_MANAGE,
          NO_RIGHT_TO_KEEP ->
          DENIED;
      case DEAD_LETTER_QUOTA -> QUOTA;
      case EVENT_LIMIT, KEY_LIMIT, TABLE_SIZE_LIMIT -> SIZE_LIMIT;
      case NO_KEY, NO_CONDITIONS, TIMER_EXPIRES -> INVALID;
      case OTHER_TOPIC -> NOT_KEPT;
      case CLOCK_BEHIND, TOO_LATE -> EXPIRED;
      case NO_LEADER,
          BUSY,
          LOG_LIMIT,
          RULE_UNMET,
          NO_OFFSETS,
          BEYOND_END,
          POLICY_PENDING,
          KEEPER_DENIED,
          SITE_REMOVED,
          SITE_RECOVERING,
          UNCONVERTED,
          SUBJECTS_FIXED,
          NOT_HOME,
          NO_TABLE,
          ROW_MISSING,
          NOT_IMPORTED,
          OTHER_SITE ->
          UNKNOWN;
      default -> this;
    };
  }

  /** Returns whether an access list or the policy is the cause. */
  public boolean isDenial() {
    return general() == DENIED;
  }

  /**
   * Returns whether a keeper that would refuse a batch for this reason also cannot serve consumers,
   * replays or requests.
   */
  public boolean concernsAllClients() {
    return switch (this) {
      case RETIRED, STORE_FAILED, DISK_FULL, NOT_KEPT, NO_LEADER, POLICY_PENDING, KEEPER_DENIED ->
          true;
      default -> false;
    };
  }

  /** Returns whether sending the same batch again cannot help. */
  public boolean isFinal() {
    return general() == INVALID
        || this == EXPIRED
        || this == FUTURE
        || this == FORK
        || this == TOO_LATE
        || isFull();
  }

  /** Returns whether the topic has no room for a batch's events or keys. */
  public boolean isFull() {
    return this == EVENT_LIMIT || this == KEY_LIMIT || this == TABLE_SIZE_LIMIT;
  }

  /**
   * Returns whether a publisher should wait and send the batch again, without reporting a failure.
   */
  public boolean isTransient() {
    return this == NO_LEADER
        || this == BUSY
        || this == POLICY_PENDING
        || this == KEEPER_DENIED
        || this == ID_LIMIT
        || this == PRODUCER_LIMIT
        || this == LOG_LIMIT
        || this == SITE_RECOVERING;
  }

  /** Returns the reason as a clause about a keeper. */
  public String text() {
    return text;
  }
}
