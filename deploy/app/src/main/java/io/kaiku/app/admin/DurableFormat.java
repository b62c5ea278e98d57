package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The external form of durable topics in the HTTP API. */
final class DurableFormat {
  private static final Pattern LETTER_ID = Pattern.compile("([0-9]{1,18})-[0-9a-f]+");

  private DurableFormat() {}

  /** Returns the start in the parameter {@code from}, which is the beginning by default. */
  static Start start(HttpCall call) {
    String text = call.single("from");
    try {
      return switch (text) {
        case "", "beginning" -> Start.beginning();
        case "now" -> Start.now();
        default ->
            Start.at(
                text.matches("[0-9]{1,18}")
                    ? Instant.ofEpochMilli(Long.parseLong(text))
                    : Instant.parse(text));
      };
    } catch (DateTimeException e) {
      throw new IllegalArgumentException(
          "from must be beginning, now, milliseconds since the Unix epoch, or a time such as"
              + " 2026-01-31T08:00:00Z",
          e);
    }
  }

  static JsonFields stored(Stored stored) {
    return JsonFields.document()
        .put("epoch", stored.epoch())
        .put("sequence", stored.sequence())
        .put("publishedMs", stored.publishedAt().toEpochMilli());
  }

  static JsonFields message(Message<Bytes> message) {
    return EventFormat.message(message).put("publishedMs", millis(message.publishedAt()));
  }

  /** Returns an event that a consumer must acknowledge. */
  static JsonFields delivery(Message<Bytes> message, String id) {
    return message(message)
        .put("delivery", id)
        .put("attempt", message.attempt())
        .put("token", message.token());
  }

  static JsonFields deadLetter(Message<DeadLetter> message) {
    DeadLetter letter = message.value();
    var fields =
        JsonFields.event("deadLetter")
            .put("id", idOfLetter(message))
            .put("subscription", letter.subscription())
            .put("reason", letter.reason())
            .put("attempts", letter.attempts())
            .put("givenUpBy", message.from())
            .put("givenUpMs", millis(message.publishedAt()))
            .put("from", letter.from())
            .put("epoch", letter.epoch())
            .put("sequence", letter.sequence())
            .put("publishedMs", letter.publishedAt().toEpochMilli())
            .put("key", letter.meta().key().isEmpty() ? null : letter.meta().key())
            .put("subject", letter.meta().subject().isEmpty() ? null : letter.meta().subject())
            .put("headers", letter.meta().headers());
    return EventFormat.withData(fields, letter.bytes());
  }

  /** Returns the ID of a dead letter. It starts with the timestamp, by which a replay finds it. */
  static String idOfLetter(Message<DeadLetter> letter) {
    return millis(letter.publishedAt()) + "-" + letter.id().hex();
  }

  /** Returns the start of a replay that soon reaches a dead letter. */
  static Start startOfLetter(String id) {
    var parts = LETTER_ID.matcher(id);
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "invalid ID of a dead letter; use the field id of its listing");
    }
    return Start.at(Instant.ofEpochMilli(Long.parseLong(parts.group(1))));
  }

  static JsonFields status(LogStatus topic, LogStatus deadLetters) {
    return JsonFields.document()
        .put("name", topic.topic())
        .put("version", topic.version())
        .put("copies", topic.copies())
        .put("dataCentres", topic.dataCentres())
        .put("maxAgeMs", topic.maxAge().toMillis())
        .put("maxBytes", topic.maxBytes().isPresent() ? topic.maxBytes().getAsLong() : null)
        .put(
            "deadLetters",
            deadLetters.keepers().stream().mapToLong(LogStatus.Keeper::events).max().orElse(0))
        .put("keepers", topic.keepers().stream().map(DurableFormat::keeper).toList())
        .put(
            "subscriptions",
            topic.subscriptions().stream().map(DurableFormat::subscription).toList());
  }

  private static JsonFields keeper(LogStatus.Keeper keeper) {
    return JsonFields.document()
        .put("id", keeper.id())
        .put("dataCentre", keeper.dataCentre())
        .put("retired", keeper.retired())
        .put("reported", keeper.reported())
        .put("problem", keeper.problem().orElse(null))
        .put("version", keeper.version())
        .put("upToDate", keeper.upToDate())
        .put("events", keeper.events())
        .put("bytes", keeper.bytes())
        .put("streams", keeper.streams())
        .put("oldestMs", millis(keeper.oldest()))
        .put("behind", keeper.behind())
        .put("unavailable", keeper.unavailable())
        .put("underReplicated", keeper.underReplicated());
  }

  private static JsonFields subscription(LogStatus.Subscription subscription) {
    return JsonFields.document()
        .put("name", subscription.name())
        .put("consumers", subscription.consumers())
        .put("lag", subscription.lag())
        .put("oldestMs", millis(subscription.oldest()));
  }

  private static @Nullable Long millis(Optional<Instant> time) {
    return time.map(Instant::toEpochMilli).orElse(null);
  }
}
