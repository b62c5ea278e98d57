package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.regex.Pattern;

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
    return EventFormat.message(message)
        .put("publishedMs", EventFormat.millis(message.publishedAt()));
  }

  /** Returns an event that a consumer must acknowledge. */
  static JsonFields delivery(Message<Bytes> message, String id) {
    return message(message)
        .put("delivery", id)
        .put("attempt", message.attempt())
        .put("token", message.token());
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
    return LogFormat.withManifest(JsonFields.document().put("name", topic.topic()), topic)
        .put(
            "deadLetters",
            deadLetters.keepers().stream().mapToLong(LogStatus.Keeper::events).max().orElse(0))
        .put(
            "keepers",
            topic.keepers().stream()
                .map(
                    keeper ->
                        LogFormat.withKeeper(JsonFields.document().put("id", keeper.id()), keeper))
                .toList())
        .put(
            "subscriptions",
            topic.subscriptions().stream()
                .map(
                    subscription -> LogFormat.withSubscription(JsonFields.document(), subscription))
                .toList());
  }
}
