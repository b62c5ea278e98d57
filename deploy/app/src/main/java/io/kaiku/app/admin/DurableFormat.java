package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.config.NumberParser;
import io.kaiku.node.config.TimeParser;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.bus.Version;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The external form of durable topics in the HTTP API. */
final class DurableFormat {
  /** The space before a UTC offset, to which a query turns a plus sign that was not escaped. */
  private static final Pattern LOST_PLUS = Pattern.compile("(:\\d\\d(?:\\.\\d+)?) +(?=\\d\\d)");

  /** A timestamp as a program with one type of number writes it. */
  private static final Pattern FLOATING_POINT =
      Pattern.compile("\\d{12,13}\\.0+|\\d(\\.\\d+)?[eE]\\+?1[12]");

  private DurableFormat() {}

  /** Returns the start in the parameter {@code from}, which is the beginning by default. */
  static Start start(HttpCall call) {
    return call.parameters()
        .parse("from", "a start", DurableFormat::parseStart)
        .orElse(Start.beginning());
  }

  /** Returns the parameter {@code origins}, if it is given. */
  static Optional<Origins> origins(HttpCall call) {
    return Optional.of(call.parameters().single("origins"))
        .filter(text -> !text.isEmpty())
        .map(Origins::parse);
  }

  private static Start parseStart(String text) {
    return text.isEmpty()
        ? Start.beginning()
        : LogFormat.parseStart(text, DurableFormat::parseTime);
  }

  /** Rejects a local time, because the zone of the client is not known. */
  static Instant parseTime(String text) {
    if (FLOATING_POINT.matcher(text).matches()) {
      return TimeParser.time(Long.toString(NumberParser.wholeNumber(text)), null);
    }
    return TimeParser.start(LOST_PLUS.matcher(text).replaceFirst("$1+"), Instant.now(), null);
  }

  /** Returns the result of creating or resetting a subscription. */
  static JsonFields change(String result, @Nullable Start start) {
    return JsonFields.document()
        .put("result", result)
        .put("from", start == null ? null : start.toString());
  }

  static JsonFields stored(Stored stored) {
    return JsonFields.document()
        .put("epoch", stored.epoch())
        .put("sequence", stored.sequence())
        .put("publishedMs", stored.publishedAt().toEpochMilli())
        .put("offset", EventFormat.zeroToNull(stored.offset()))
        .put("version", stored.version().map(Version::toString).orElse(null))
        .put("duplicate", stored.duplicate());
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

  static JsonFields status(LogStatus topic, LogStatus deadLetters) {
    return LogFormat.withManifest(JsonFields.document().put("name", topic.topic()), topic)
        .put(
            "deadLetters",
            deadLetters.keepers().stream().mapToLong(LogStatus.Keeper::events).max().orElse(0))
        .put(
            "openDeadLetters",
            topic.keepers().stream()
                .flatMapToLong(keeper -> keeper.openDeadLetters().stream())
                .boxed()
                .max(Long::compare)
                .orElse(null))
        .put("deadLetterProblems", LogFormat.deadLetterProblems(topic, deadLetters))
        .put(
            "keepers",
            topic.keepers().stream()
                .map(
                    keeper ->
                        LogFormat.withKeeper(JsonFields.document().put("id", keeper.id()), keeper))
                .toList())
        .put(
            "otherSites",
            topic.otherSites().stream()
                .map(site -> LogFormat.withSite(JsonFields.document(), site))
                .toList())
        .put(
            "subscriptions",
            topic.subscriptions().stream().map(DurableFormat::subscription).toList())
        .put(
            "deadLetterSubscriptions",
            deadLetters.subscriptions().stream().map(DurableFormat::subscription).toList());
  }

  private static JsonFields subscription(LogStatus.Subscription subscription) {
    return LogFormat.withSubscription(JsonFields.document(), subscription)
        .put(
            "members",
            subscription.members().stream()
                .map(member -> LogFormat.withConsumer(JsonFields.document(), member))
                .toList());
  }
}
