package io.kaiku.app.peer;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import java.util.List;
import java.util.stream.Stream;

/**
 * The external form of the status and the dead letters of durable topics, which the CLI and the
 * HTTP API share.
 */
public final class LogFormat {
  private LogFormat() {}

  /**
   * Returns the ID of a dead letter. It begins with its timestamp, from which a replay finds it.
   */
  public static String idOf(Message<DeadLetter> letter) {
    return EventFormat.millis(letter.publishedAt()) + "-" + letter.id().hex();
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
            .put("publishedMs", letter.publishedAt().toEpochMilli())
            .put("key", EventFormat.emptyToNull(meta.key()))
            .put("subject", EventFormat.emptyToNull(meta.subject()))
            .put("headers", meta.headers()),
        letter.bytes());
  }

  /** Adds the manifest of a topic to some fields. */
  public static JsonFields withManifest(JsonFields fields, LogStatus topic) {
    return fields
        .put("version", topic.version())
        .put("copies", topic.copies())
        .put("dataCentres", topic.dataCentres())
        .put("maxAgeMs", topic.maxAge().toMillis())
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
    return fields
        .put("name", subscription.name())
        .put("consumers", subscription.consumers())
        .put("lag", subscription.lag())
        .put("oldestMs", EventFormat.millis(subscription.oldest()));
  }
}
