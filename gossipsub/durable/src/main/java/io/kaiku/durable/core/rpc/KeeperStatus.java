package io.kaiku.durable.core.rpc;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The state of a topic at one keeper. Sizes are numbers of events, unless their name says
 * otherwise.
 *
 * @param upToDate whether all other keepers have recently announced what they hold; otherwise the
 *     last two sizes can be wrong
 * @param refusal why it refuses new events from every publisher, or else the refusal at the first
 *     limit that is reached, or null
 * @param oldestMs the timestamp of its oldest event, or 0
 * @param behind the stable events that this keeper lacks
 * @param unavailable those of them that no keeper has announced; their streams wait
 * @param underReplicated the events of this keeper that do not meet the acknowledgement rule now. A
 *     retired keeper may be wiped when it is up to date and there are none.
 * @param lastOffset the offset of the newest event, or 0 if there is none or the topic is a postbox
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
    List<Subscription> subscriptions,
    Health health,
    long lastOffset) {
  /** The most subscriptions that a keeper reports. */
  public static final int MAX_SUBSCRIPTIONS = 2_048;

  /** Returns the status of a keeper whose numbers are not known. */
  public static KeeperStatus unknown(long version, @Nullable Refusal refusal) {
    return new KeeperStatus(
        version, false, refusal, 0, 0, 0, 0, 0, 0, 0, List.of(), new Health(List.of(), 0, 0), 0);
  }

  /** Returns a copy with other details of each subscription. */
  public KeeperStatus withDetails(UnaryOperator<SubscriptionDetails> change) {
    List<Subscription> changed =
        subscriptions.stream()
            .map(
                one ->
                    new Subscription(
                        one.name,
                        one.members,
                        one.lag,
                        one.oldestMs,
                        one.streams,
                        change.apply(one.details)))
            .toList();
    return new KeeperStatus(
        version,
        upToDate,
        refusal,
        bytes,
        streams,
        held,
        oldestMs,
        behind,
        unavailable,
        underReplicated,
        changed,
        health,
        lastOffset);
  }

  /**
   * The conditions that the operator should act on before requests fail.
   *
   * @param clockLeadMs how far the keeper's clock is ahead of the time by which it expires events;
   *     negative if it is behind
   * @param ignoredVersion the version of the configured manifest if a later, stored one applies
   *     instead, and otherwise 0
   */
  public record Health(List<Limit.Usage> usage, long clockLeadMs, long ignoredVersion) {
    private static final long HOUR_MS = 3_600_000;

    /** Returns the refusal at the first limit that is reached, or null. */
    public @Nullable Refusal refusal() {
      return usage.stream()
          .filter(Limit.Usage::isReached)
          .map(one -> one.limit().refusal())
          .findFirst()
          .orElse(null);
    }

    /**
     * Returns a clause about the keeper for each condition, by a key that is the same for as long
     * as the condition lasts.
     */
    public SequencedMap<String, String> warnings(long version) {
      SequencedMap<String, String> warnings = new LinkedHashMap<>();
      usage.stream()
          .filter(Limit.Usage::isHigh)
          .forEach(
              one -> warnings.put(one.limit() + (one.isReached() ? " reached" : ""), one.text()));
      long hours = Math.round(Math.abs((double) clockLeadMs) / HOUR_MS);
      if (clockLeadMs >= 2 * HOUR_MS) {
        warnings.put(
            "clock ahead",
            "its clock is "
                + hours
                + " hours ahead of the time that it has measured, so events expire late; correct"
                + " the clock, unless the keeper was stopped for that long");
      } else if (clockLeadMs <= -2 * HOUR_MS) {
        warnings.put(
            "clock behind",
            "its clock is "
                + hours
                + " hours behind the time that it has measured; check the clock");
      }
      if (ignoredVersion != 0) {
        warnings.put(
            "manifest",
            "its settings have version "
                + ignoredVersion
                + " of the manifest, so it applies the keepers, limits and access lists of the"
                + " stored version "
                + version
                + "; restore the newer settings, or give these a higher version");
      }
      return warnings;
    }
  }

  /**
   * The state of a named subscription.
   *
   * @param lag its unfinished events; see {@link BucketOffsets#lag}
   * @param oldestMs the timestamp of the oldest of them that this keeper holds, or 0
   * @param streams the number of streams in its position
   */
  public record Subscription(
      String name,
      int members,
      long lag,
      long oldestMs,
      int streams,
      SubscriptionDetails details) {}
}
