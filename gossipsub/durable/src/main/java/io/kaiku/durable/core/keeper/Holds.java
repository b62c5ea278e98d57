package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.Manifest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the oldest event of a topic that a subscription, another site or an open dead letter still
 * needs. If the topic {@linkplain Manifest.Retention#keepsNeeded keeps such events}, its horizon
 * does not pass that event.
 *
 * <p>A lower result applies at once. One of several keepers applies a higher result only when a
 * later survey has confirmed it, because such a keeper can learn of a commit before it has the dead
 * letter that preceded the commit.
 */
final class Holds {
  /** The time between two surveys, and the least delay of a higher result. */
  private static final long SURVEY_MS = 10_000;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final SubscriptionTable subscriptions;
  private final Replicator replicator;
  private final Trimmer trimmer;
  private final OpenLetters letters;

  /** In a topic of dead letters, the holds of their topic. */
  private final Supplier<@Nullable Holds> sibling;

  private List<Hold> oldest = List.of();
  private long neededFromMs;

  /** The lowest result since {@link #neededFromMs} could last rise. */
  private long unconfirmedMs;

  private boolean isKnown;
  private long updatedMs;
  private long dueMs = Long.MIN_VALUE;
  private long surveyedGenerations;

  Holds(
      KeeperContext context,
      StreamIndex streams,
      SubscriptionTable subscriptions,
      Replicator replicator,
      Trimmer trimmer,
      Supplier<@Nullable Holds> sibling) {
    this.sibling = sibling;
    this.trimmer = trimmer;
    this.context = context;
    this.streams = streams;
    this.subscriptions = subscriptions;
    this.replicator = replicator;
    this.letters = new OpenLetters(context, streams, subscriptions);
  }

  /** Returns a time before which no event is needed. */
  long neededFromMs() {
    return keepsNeeded() ? surveyedMs() : Long.MAX_VALUE;
  }

  private boolean keepsNeeded() {
    return context.manifest.retention().keepsNeeded() || context.manifest.table() != null;
  }

  private long surveyedMs() {
    return isKnown && surveyedGenerations == subscriptions.generations() ? neededFromMs : 0;
  }

  /**
   * Returns a time before which trimmed events may be deleted. An open dead letter keeps its event
   * for a retry, but only for a week, because NATS programs give messages up as a matter of course.
   */
  long releasableBeforeMs() {
    return isSurveyed()
        ? Math.max(surveyedMs(), updatedMs - Manifest.Retention.AUTO_AGE_MS)
        : Long.MAX_VALUE;
  }

  private boolean isSurveyed() {
    return keepsNeeded() || context.order.trimming().removesFinished();
  }

  /** Returns the oldest holds that have lasted for half of the topic's age, the oldest first. */
  List<Hold> oldest() {
    return oldest;
  }

  /** Returns the events that the other sites of a replicated topic have yet to import. */
  List<Hold> holdsOfSites() {
    TopicTables tables = context.group.tablesOf(context.topic);
    return context.manifest.site().others().stream()
        .map(
            site ->
                new Hold(
                    Hold.Kind.SITE,
                    site,
                    tables == null
                        ? Hold.UNKNOWN_MS
                        : new OriginIndex(context, streams, tables).neededFromMs(site)))
        .toList();
  }

  long openLetters() {
    return letters.count();
  }

  /**
   * Surveys the topic if that is due.
   *
   * @param timeMs the time of the {@link RetentionClock}
   */
  void update(long timeMs) {
    letters.scan();
    updatedMs = timeMs;
    if (!isSurveyed()) {
      oldest = List.of();
      isKnown = false;
      neededFromMs = 0;
      unconfirmedMs = 0;
      return;
    }
    boolean isDue = context.nowMs >= dueMs;
    if (!isDue && surveyedGenerations == subscriptions.generations()) {
      return;
    }
    dueMs = isDue ? context.nowMs + SURVEY_MS : dueMs;
    surveyedGenerations = subscriptions.generations();
    long reportedBeforeMs =
        timeMs
            - Math.min(context.manifest.retention().maxAgeMs(), Manifest.Retention.AUTO_AGE_MS) / 2;
    List<Hold> holds = survey(timeMs, reportedBeforeMs);
    holds.sort(Comparator.comparingLong(Hold::sinceMs));
    oldest =
        holds.stream()
            .filter(hold -> hold.isKnown() && hold.sinceMs() < reportedBeforeMs)
            .limit(Hold.MAX_REPORTED)
            .toList();
    // A keeper that was absent may not know a subscription, or its reset.
    isKnown = holds.stream().allMatch(Hold::isKnown) && replicator.isInformed();
    if (isKnown) {
      // In a trimmed topic, the result concerns only events that no subscription needs.
      boolean countsAll = keepsNeeded();
      long foundMs =
          holds.stream()
              .filter(hold -> countsAll || hold.kind() == Hold.Kind.DEAD_LETTERS)
              .mapToLong(Hold::sinceMs)
              .reduce(timeMs, Math::min);
      boolean isAlone = context.manifest.keepers().size() == 1;
      unconfirmedMs = isAlone ? foundMs : Math.min(unconfirmedMs, foundMs);
      neededFromMs = isDue ? unconfirmedMs : Math.min(neededFromMs, foundMs);
      unconfirmedMs = isDue ? foundMs : unconfirmedMs;
    }
  }

  private List<Hold> survey(long timeMs, long reportedBeforeMs) {
    List<Hold> holds = new ArrayList<>();
    long unclaimedMs = trimmer.unclaimedMs();
    if (unclaimedMs > 0) {
      holds.add(new Hold(Hold.Kind.UNCLAIMED, "", unclaimedMs));
    }
    for (KeptSubscription subscription : subscriptions.live().toList()) {
      long sinceMs = subscription.neededFromMs();
      holds.add(new Hold(Hold.Kind.SUBSCRIPTION, subscription.definition.name(), sinceMs));
      subscriptions.keepAlive(subscription, Math.min(timeMs, sinceMs));
    }
    if (DeadLetterRecord.isDeadLetters(context.topic)) {
      Holds origin = sibling.get();
      holds.addAll(origin == null ? List.of() : origin.letters.holdsOnLetters());
    } else {
      holds.addAll(letters.holdsOnEvents());
      // The search of a site's place reads records, which a topic that is known to be young is
      // spared.
      if (context.manifest.site().isReplicated()
          && (streams.oldestMsAfter(stream -> 0) < reportedBeforeMs
              || streams.all().stream().anyMatch(stream -> !stream.lacking().isEmpty()))) {
        holds.addAll(holdsOfSites());
      }
    }
    return holds;
  }
}
