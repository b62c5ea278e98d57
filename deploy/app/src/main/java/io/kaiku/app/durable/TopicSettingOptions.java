package io.kaiku.app.durable;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.node.config.TimeParser;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The settings of an ordered topic as options, and as text. */
@TypedOnly
final class TopicSettingOptions {
  @Option(
      names = "--max-age",
      paramLabel = "DURATION|auto",
      converter = AgeConverter.class,
      description =
          "The age, at least 1h, at which events are deleted even if they are not handled. With"
              + " auto, they stay for 7d and then while they are needed (new topics: auto).")
  private @Nullable String maxAge;

  @Option(
      names = "--max-bytes",
      paramLabel = "SIZE",
      description = "The size limit at each keeper, such as 10GiB, or 0 for none (new topics: 0).")
  private @Nullable String maxBytes;

  @Option(
      names = "--when-full",
      paramLabel = "refuse|discard-oldest",
      description = "What happens at the size limit (new topics: refuse).")
  private @Nullable String whenFull;

  @Option(
      names = "--deduplication-window",
      paramLabel = "DURATION",
      converter = TimeConverter.WithUnit.class,
      description = "How long event IDs are remembered, or 0s to ignore them (new topics: 2m).")
  private @Nullable Duration deduplicationWindow;

  @Option(
      names = "--max-events-per-publisher",
      paramLabel = "N",
      description = "The most stored events of one peer, or 0 for no limit.")
  private @Nullable Long maxEventsPerPublisher;

  @Option(
      names = "--copies",
      paramLabel = "N",
      description = "The copies that each acknowledgement must have, or 0 for any majority.")
  private @Nullable Integer copies;

  @Option(
      names = "--data-centres",
      paramLabel = "N",
      description = "The data centres that each acknowledgement must cover, or 0 for any majority.")
  private @Nullable Integer dataCentres;

  // Picocli's split would drop an empty last name, so "eu,$UNSET" would remove the other sites.
  @Option(
      names = "--sites",
      paramLabel = "DATA-CENTRE[,DATA-CENTRE...]",
      description =
          "Replicate it: each of these data centres keeps it at its own keepers, and imports the"
              + " events of the others.")
  private @Nullable List<String> sites;

  @Option(
      names = "--publishers",
      paramLabel = "PEERID",
      split = ",",
      description = "The peers that may publish; or none; or auto for the keepers' default.")
  private @Nullable List<String> publishers;

  @Option(
      names = "--readers",
      paramLabel = "PEERID",
      split = ",",
      description = "The peers that may read, in the same form.")
  private @Nullable List<String> readers;

  @Option(
      names = "--managers",
      paramLabel = "PEERID",
      split = ",",
      description = "The peers that may create, reset and delete subscriptions, in the same form.")
  private @Nullable List<String> managers;

  @Option(
      names = "--key-expiry",
      paramLabel = "DURATION",
      converter = TimeConverter.WithUnit.class,
      description = "For a table: delete a key that is not written for this long, or 0s for never.")
  private @Nullable Duration keyExpiry;

  @Option(
      names = "--home-site",
      paramLabel = "DATA-CENTRE",
      description = "For a table with sites: the one that takes all writes.")
  private @Nullable String homeSite;

  @Option(
      names = "--every-site-writes",
      description =
          "For a table with sites: each takes writes, and the latest write of a key wins.")
  private boolean everySiteWrites;

  /** Accepts {@code auto}, or a duration with a unit. */
  static final class AgeConverter extends TimeConverter<String> {
    AgeConverter() {
      super(text -> text.equals("auto") ? text : TimeParser.duration(text, null).toString());
    }
  }

  /** Returns the options that are given, as the parameters of a request. */
  JsonFields parameters() {
    Map<String, @Nullable Object> given = new LinkedHashMap<>();
    given.put("maxAgeMs", maxAge);
    given.put("maxBytes", maxBytes);
    given.put("whenFull", whenFull);
    given.put(
        "deduplicationWindowMs",
        deduplicationWindow == null ? null : deduplicationWindow.toString());
    given.put("maxEventsPerPublisher", maxEventsPerPublisher);
    given.put("copies", copies);
    given.put("dataCentres", dataCentres);
    given.put("sites", sites);
    given.put("publishers", publishers);
    given.put("readers", readers);
    given.put("managers", managers);
    given.put("keyExpiryMs", keyExpiry == null ? null : keyExpiry.toString());
    given.put("homeSite", homeSite);
    given.put("everySiteWrites", everySiteWrites ? true : null);
    given.values().removeIf(Objects::isNull);
    var parameters = JsonFields.document();
    given.forEach(parameters::put);
    return parameters;
  }

  /** Returns a line for each setting of a topic, under the name of its option. */
  static String describe(JsonNode topic) {
    return (topic.path("table").asBoolean() ? limitsOfTable(topic) : limitsOfTopic(topic))
        + line("copies", topic.path("copies").asText("any majority"))
        + line("data-centres", topic.path("dataCentres").asText("any majority"))
        + (topic.path("sites").isEmpty() ? "" : line("sites", peersOf(topic.path("sites"))))
        + Stream.of("publishers", "readers", "managers")
            .map(list -> line(list, peersOf(topic.path(list))))
            .collect(Collectors.joining());
  }

  private static String limitsOfTopic(JsonNode topic) {
    return line("max-age", maxAgeOf(topic))
        + line("max-bytes", sizeLimitOf(topic))
        + line("when-full", topic.path("whenFull").asText())
        + line(
            "deduplication-window",
            TextColumns.duration(topic.path("deduplicationWindowMs").asLong()))
        + line("max-events-per-publisher", topic.path("maxEventsPerPublisher").asText("no limit"));
  }

  private static String limitsOfTable(JsonNode table) {
    return line(
            "key-expiry",
            table.hasNonNull("keyExpiryMs")
                ? TextColumns.duration(table.path("keyExpiryMs").asLong())
                : "never")
        + line("max-bytes", sizeLimitOf(table))
        + (table.hasNonNull("homeSite") ? line("home-site", table.path("homeSite").asText()) : "")
        + (table.path("everySiteWrites").asBoolean() ? line("every-site-writes", "true") : "");
  }

  static String maxAgeOf(JsonNode topic) {
    if (topic.path("table").asBoolean()) {
      return "a table";
    }
    long ageMs = topic.path("maxAgeMs").asLong();
    String age =
        LogFormat.isUnlimited(Duration.ofMillis(ageMs)) ? "no limit" : TextColumns.duration(ageMs);
    return topic.path("autoMaxAge").asBoolean() ? "auto (" + age + ", or while needed)" : age;
  }

  static String sizeLimitOf(JsonNode topic) {
    return topic.hasNonNull("maxBytes")
        ? TextColumns.size(topic.path("maxBytes").asLong())
        : "no limit";
  }

  static String peersOf(JsonNode list) {
    if (list.isEmpty()) {
      return list.isArray() ? "none" : "auto";
    }
    return list.valueStream().map(JsonNode::asText).collect(Collectors.joining(","));
  }

  private static String line(String name, String value) {
    return String.format(Locale.ROOT, "%n  %-25s %s", name, value);
  }
}
