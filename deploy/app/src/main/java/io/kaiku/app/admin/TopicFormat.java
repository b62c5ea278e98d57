package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.config.NumberParser;
import io.kaiku.node.config.TimeParser;
import io.kaiku.streams.bus.TopicDefinition;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The external form of the settings of a topic. Parameters and fields have the same names. */
final class TopicFormat {
  static final List<String> PARAMETERS =
      List.of(
          "maxAgeMs",
          "maxBytes",
          "whenFull",
          "deduplicationWindowMs",
          "maxEventsPerPublisher",
          "copies",
          "dataCentres",
          "sites",
          "publishers",
          "readers",
          "managers",
          "table",
          "keyExpiryMs",
          "homeSite",
          "everySiteWrites");

  private static final String AUTO = "auto";
  private static final String DISCARD = "discard-oldest";
  private static final String REFUSE = "refuse";
  private static final int MAX_COPIES = 9;

  private TopicFormat() {}

  /** Returns the settings without the access lists. */
  static JsonFields summary(TopicDefinition topic) {
    JsonFields settings =
        JsonFields.document()
            .put("name", topic.name())
            .put("maxAgeMs", topic.maxAge().toMillis())
            .put("autoMaxAge", topic.autoMaxAge())
            .put("maxBytes", EventFormat.zeroToNull(topic.maxBytes()))
            .put("whenFull", topic.discardOldest() ? DISCARD : REFUSE)
            .put("deduplicationWindowMs", topic.deduplicationWindow().toMillis())
            .put("maxEventsPerPublisher", EventFormat.zeroToNull(topic.maxEventsPerPublisher()))
            .put("copies", EventFormat.zeroToNull(topic.copies()))
            .put("dataCentres", EventFormat.zeroToNull(topic.dataCentres()))
            .put("sites", topic.sites())
            .put("table", topic.isTable());
    return !topic.isTable()
        ? settings
        : settings
            .put("keyExpiryMs", EventFormat.zeroToNull(topic.keyExpiry().toMillis()))
            .put("homeSite", topic.homeSite().orElse(null))
            .put("everySiteWrites", topic.everySiteWrites());
  }

  /** Returns a definition that states only what a request gives. */
  static TopicDefinition stated(String name, HttpParameters given) {
    boolean isTable =
        given.flag("table")
            || Stream.of("keyExpiryMs", "homeSite", "everySiteWrites")
                .anyMatch(given.names()::contains);
    return apply(given, isTable ? TopicDefinition.table(name) : TopicDefinition.of(name));
  }

  static JsonFields complete(TopicDefinition topic) {
    return summary(topic)
        .put("publishers", namesOf(topic.publishers()))
        .put("readers", namesOf(topic.readers()))
        .put("managers", namesOf(topic.managers()));
  }

  private static @Nullable List<String> namesOf(Optional<Set<PeerId>> list) {
    return list.map(peers -> peers.stream().map(PeerId::toString).sorted().toList()).orElse(null);
  }

  /** Returns a topic with the settings that a request gives. */
  static TopicDefinition apply(HttpParameters given, TopicDefinition topic) {
    TopicDefinition result = topic;
    for (String name : PARAMETERS) {
      if (given.names().contains(name)) {
        result = apply(given, name, result);
      } else if (given.blanks().contains(name)) {
        throw new IllegalArgumentException(
            name
                + " is null or an empty array; omit it, or give 0 for no limit, auto for no list,"
                + " or none for no peer");
      }
    }
    return result;
  }

  /**
   * Returns whether a topic has the settings of a request. The age {@code auto} also stands for
   * seven days, with which topics were stored before the two differed.
   */
  static boolean matches(HttpParameters given, TopicDefinition topic) {
    TopicDefinition wanted = apply(given, topic);
    return wanted.equals(topic)
        || (topic.autoMaxAge() && wanted.equals(topic.withMaxAge(topic.maxAge())));
  }

  /**
   * Returns whether a topic is what keepers make of some parameters. They give a postbox without a
   * quota its default, and show a peer that is no manager only itself in each list.
   */
  static boolean resultsFrom(HttpParameters given, TopicDefinition topic, PeerId self) {
    TopicDefinition wanted = apply(given, topic);
    if (wanted.maxEventsPerPublisher() == 0) {
      wanted = wanted.withMaxEventsPerPublisher(topic.maxEventsPerPublisher());
    }
    UnaryOperator<Set<PeerId>> redact = list -> list.contains(self) ? Set.of(self) : Set.of();
    return topic.equals(wanted)
        || topic.equals(
            wanted
                .withPublishers(wanted.publishers().map(redact).orElse(null))
                .withReaders(wanted.readers().map(redact).orElse(null))
                .withManagers(wanted.managers().map(redact).orElse(null)));
  }

  private static TopicDefinition apply(HttpParameters given, String name, TopicDefinition topic) {
    return switch (name) {
      case "maxAgeMs" ->
          given.single(name).strip().equals(AUTO)
              ? topic.withAutoMaxAge()
              : topic.withMaxAge(duration(given, name));
      case "maxBytes" ->
          topic.withMaxBytes(
              given.parse(name, "a size, or 0 for no limit", NumberParser::size).orElseThrow());
      case "whenFull" -> topic.withDiscardOldest(discards(given.single(name)));
      case "deduplicationWindowMs" -> topic.withDeduplicationWindow(duration(given, name));
      case "maxEventsPerPublisher" ->
          topic.withMaxEventsPerPublisher(given.number(name, 0, Long.MAX_VALUE).orElseThrow());
      case "copies" -> topic.withCopies((int) given.number(name, 0, MAX_COPIES).orElseThrow());
      case "dataCentres" ->
          topic.withDataCentres((int) given.number(name, 0, MAX_COPIES).orElseThrow());
      case "sites" ->
          topic.withSites(
              given.all(name).stream()
                  .flatMap(list -> Stream.of(list.split(",", -1)))
                  .map(String::strip)
                  .toArray(String[]::new));
      case "publishers" -> topic.withPublishers(peers(given, name));
      case "readers" -> topic.withReaders(peers(given, name));
      case "managers" -> topic.withManagers(peers(given, name));
      case "table" -> {
        if (given.flag(name) != topic.isTable()) {
          throw new HttpCall.Rejected(
              409,
              topic.name() + (topic.isTable() ? " is a table" : " is a topic, and not a table"));
        }
        yield topic;
      }
      case "keyExpiryMs" -> topic.withKeyExpiry(duration(given, name));
      case "homeSite" -> topic.withHomeSite(given.single(name).strip());
      case "everySiteWrites" -> {
        if (!given.flag(name) || given.names().contains("homeSite")) {
          throw new IllegalArgumentException("state either a home site, or that every site writes");
        }
        yield topic.withEverySiteWriting();
      }
      default -> throw new IllegalStateException("unknown setting " + name);
    };
  }

  private static Duration duration(HttpParameters given, String name) {
    return given
        .parse(name, "a duration", text -> TimeParser.duration(text, ChronoUnit.MILLIS))
        .orElseThrow();
  }

  private static boolean discards(String text) {
    if (!text.equals(DISCARD) && !text.equals(REFUSE)) {
      throw new IllegalArgumentException(
          "a full topic can refuse or discard-oldest, but not '" + text + "'");
    }
    return text.equals(DISCARD);
  }

  private static @Nullable Set<PeerId> peers(HttpParameters given, String name) {
    List<String> texts = given.all(name);
    if (texts.equals(List.of(AUTO))) {
      return null;
    }
    Set<PeerId> peers = new TreeSet<>();
    for (String text : texts.equals(List.of("none")) ? List.<String>of() : texts) {
      try {
        peers.add(PeerId.parse(text.strip()));
      } catch (MalformedException e) {
        throw new IllegalArgumentException(
            "the " + name + " must be PeerIds, auto or none, but not '" + text + "'", e);
      }
    }
    return peers;
  }
}
