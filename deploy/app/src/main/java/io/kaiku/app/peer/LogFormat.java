package io.kaiku.app.peer;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.ConsumerStatus;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The external form of the status and the dead letters of durable topics, which the CLI and the
 * HTTP API share.
 */
public final class LogFormat {
  private static final String DEAD = ".dead";
  private static final Pattern OFFSET = Pattern.compile("offset[:= ]([1-9][0-9]{0,14})");
  private static final Pattern LETTER_ID = Pattern.compile("([0-9]{1,18})-[0-9a-f]+");

  private LogFormat() {}

  /** Returns whether the maximum age of a topic stands for no limit. */
  public static boolean isUnlimited(Duration maxAge) {
    return maxAge.toDays() > 1_000 * 365;
  }

  /**
   * Returns the ID of a dead letter. It begins with its timestamp, from which a replay finds it.
   */
  public static String idOf(Message<DeadLetter> letter) {
    return EventFormat.millis(letter.publishedAt()) + "-" + letter.id().hex();
  }

  /** Returns whether a name stands for the dead letters of a topic, as {@code TOPIC.dead}. */
  public static boolean isDeadLetters(String name) {
    return name.endsWith(DEAD);
  }

  /** Returns the topic in {@code TOPIC} or {@code TOPIC.dead}. */
  public static String topicOf(String name) {
    return isDeadLetters(name) ? name.substring(0, name.length() - DEAD.length()) : name;
  }

  /** Parses a start, which is {@code offset:N} or a time. */
  public static Start parseStart(String text, Function<String, Instant> timeParser) {
    String start = text.strip().toLowerCase(Locale.ROOT);
    if (!start.startsWith("offset")) {
      return Start.at(timeParser.apply(text));
    }
    var offset = OFFSET.matcher(start);
    if (!offset.matches()) {
      throw new IllegalArgumentException(
          "'" + text + "' is not an offset such as offset:42; the first is 1");
    }
    return Start.atOffset(Long.parseLong(offset.group(1)));
  }

  /** Returns the timestamp in the ID of a dead letter. */
  public static Instant timeOfLetter(String id) {
    var parts = LETTER_ID.matcher(id);
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "invalid ID of a dead letter; use the field id of its listing");
    }
    return Instant.ofEpochMilli(Long.parseLong(parts.group(1)));
  }

  /** Returns the {@link BlockedEvent#id} that a stored event has while it is blocked. */
  public static String eventIdOf(Message<?> event) {
    return event.offset() > 0
        ? Long.toString(event.offset())
        : (event.from().isEmpty() ? "kafka" : event.from())
            + "/"
            + event.epoch()
            + "/"
            + event.sequence();
  }

  /** Adds the result of retrying dead letters to some fields. */
  public static JsonFields withRetries(JsonFields fields, Map<DeadLetter.State, Long> counts) {
    return fields
        .put("retrying", counts.getOrDefault(DeadLetter.State.RETRYING, 0L))
        .put("resolved", counts.getOrDefault(DeadLetter.State.RESOLVED, 0L))
        .put("expired", counts.getOrDefault(DeadLetter.State.EXPIRED, 0L));
  }

  public static JsonFields deadLetter(Message<DeadLetter> message) {
    DeadLetter letter = message.value();
    Meta meta = letter.meta();
    return EventFormat.withData(
        JsonFields.event("deadLetter")
            .put("id", idOf(message))
            .put("subscription", letter.subscription())
            .put("reason", letter.reason())
            .put("attempts", letter.attempts())
            .put("givenUpBy", message.from())
            .put("givenUpMs", EventFormat.millis(message.publishedAt()))
            .put("from", letter.from())
            .put("epoch", letter.epoch())
            .put("sequence", letter.sequence())
            .put("offset", EventFormat.zeroToNull(letter.offset()))
            .put("eventId", EventFormat.emptyToNull(meta.eventId()))
            .put("publishedMs", letter.publishedAt().toEpochMilli())
            .put("key", EventFormat.emptyToNull(meta.key()))
            .put("subject", EventFormat.emptyToNull(meta.subject()))
            .put("headers", meta.headers()),
        letter.bytes());
  }

  private static String orderOf(LogStatus topic) {
    if (topic.ordered()) {
      return "topic";
    }
    return topic.kafkaTopic().isPresent() ? "partition" : "publisher";
  }

  /** Adds the manifest of a topic to some fields. */
  public static JsonFields withManifest(JsonFields fields, LogStatus topic) {
    return fields
        .put("order", orderOf(topic))
        .put("kafkaTopic", topic.kafkaTopic().orElse(null))
        .put("site", topic.site().orElse(null))
        .put("leader", topic.leader().orElse(null))
        .put("lastOffset", EventFormat.zeroToNull(topic.lastOffset()))
        .put("version", topic.version())
        .put("copies", topic.copies())
        .put("dataCentres", topic.dataCentres())
        .put("maxAgeMs", topic.maxAge().toMillis())
        .put("autoMaxAge", topic.autoMaxAge())
        .put("maxBytes", topic.maxBytes().isPresent() ? topic.maxBytes().getAsLong() : null);
  }

  /** Adds the state of a keeper, without its ID, to some fields. */
  public static JsonFields withKeeper(JsonFields fields, LogStatus.Keeper keeper) {
    return fields
        .put("dataCentre", keeper.dataCentre())
        .put("retired", keeper.retired())
        .put("reported", keeper.reported())
        .put("problem", keeper.problem().orElse(null))
        .put("warnings", keeper.warnings())
        .put("version", keeper.version())
        .put("upToDate", keeper.upToDate())
        .put("events", keeper.events())
        .put("bytes", keeper.bytes())
        .put("streams", keeper.streams())
        .put("oldestMs", EventFormat.millis(keeper.oldest()))
        .put("behind", keeper.behind())
        .put("unavailable", keeper.unavailable())
        .put("underReplicated", keeper.underReplicated());
  }

  /** Adds the state of another site to some fields. */
  public static JsonFields withSite(JsonFields fields, LogStatus.Site site) {
    return fields
        .put("name", site.name())
        .put("lag", site.lag())
        .put("oldestMs", EventFormat.millis(site.oldest()))
        .put("awaited", site.awaited())
        .put("problem", site.problem().orElse(null));
  }

  /** Returns the problems that keepers have only with the dead letters of a topic. */
  public static List<String> deadLetterProblems(LogStatus topic, LogStatus deadLetters) {
    List<String> common = problemsOf(topic).toList();
    return problemsOf(deadLetters).filter(problem -> !common.contains(problem)).toList();
  }

  private static Stream<String> problemsOf(LogStatus log) {
    return log.keepers().stream()
        .filter(keeper -> keeper.reported() && !keeper.retired())
        .flatMap(keeper -> keeper.problem().stream())
        .distinct();
  }

  /** Adds the state of a subscription to some fields. */
  public static JsonFields withSubscription(
      JsonFields fields, LogStatus.Subscription subscription) {
    JsonFields all =
        fields
            .put("name", subscription.name())
            .put("origins", subscription.origins().map(Origins::toString).orElse(null))
            .put("consumers", subscription.consumers())
            .put("lag", subscription.lag())
            .put("oldestMs", EventFormat.millis(subscription.oldest()))
            .put("stalled", subscription.stalled())
            .put("blockedCount", subscription.blockedCount())
            .put("pendingRetries", subscription.pendingRetries());
    return subscription.reported() ? all : all.put("reported", false);
  }

  /** Adds the state of a consumer to some fields. */
  public static JsonFields withConsumer(JsonFields fields, ConsumerStatus consumer) {
    return fields
        .put("id", consumer.id())
        .put("peer", consumer.peer())
        .put("dataCentre", consumer.dataCentre())
        .put("buckets", consumer.buckets())
        .put("concurrency", consumer.concurrency())
        .put("running", consumer.running())
        .put("queued", consumer.queued())
        .put("stuck", consumer.stuck());
  }

  /**
   * Adds a blocked event to some fields. Its key and its error are as confidential as a payload.
   */
  public static JsonFields withBlocked(JsonFields fields, String subscription, BlockedEvent event) {
    return fields
        .put("subscription", subscription)
        .put("id", event.id())
        .put("offset", EventFormat.zeroToNull(event.offset()))
        .put("key", EventFormat.emptyToNull(event.key()))
        .put("publishedMs", event.publishedAt().toEpochMilli())
        .put("attempts", event.attempts())
        .put("error", EventFormat.emptyToNull(event.error()))
        .put("sinceMs", event.since().toEpochMilli())
        .put("nextAttemptMs", EventFormat.millis(event.nextAttempt()))
        .put("consumer", event.consumer().orElse(null));
  }
}
