package io.kaiku.kafka;

import com.typesafe.config.Config;
import io.kaiku.durable.actor.BackendProvider;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a topic that lives on Kafka; {@code reference.conf} describes them.
 *
 * @param path the path of the topic's section {@code kafka}
 * @param replicationFactor 0 for the default
 * @param statesMaxAge whether the topic's own section has a max-age, which the topic must then give
 * @param liveEvents empty if publishers send live events unless they authenticate to Kafka
 * @param defaults the rules of the topic if this peer creates it
 */
record KafkaSettings(
    String path,
    Cluster cluster,
    String kafkaTopic,
    int partitions,
    int replicationFactor,
    boolean isCompacted,
    Optional<Boolean> liveEvents,
    boolean statesMaxAge,
    TopicSpec defaults) {
  /** The suffix that turns a Kafka topic's name into the name of its subscription control topic. */
  static final String CONTROL_SUFFIX = ".kaiku-subscriptions";

  /** Why a compacted topic refuses a retention. */
  static final String COMPACTED = "a compacted topic has no max-age or max-bytes";

  /** A valid Kafka topic name that leaves room for the dead-letter and control suffixes. */
  private static final Pattern NAME = Pattern.compile("(?!\\.\\.?$)[A-Za-z0-9._-]{1,229}");

  private static final int MAX_PARTITIONS = 4_096;

  /** The settings of a topic that only keepers have. */
  private static final List<String> OF_KEEPERS =
      List.of(
          "order",
          "keepers",
          "version",
          "max-dead-letters-per-consumer",
          "forward-live",
          "delay-leases");

  /** How to connect. The topics of one cluster share their clients. */
  record Cluster(String bootstrapServers, Optional<Path> propertiesFile) {}

  /** Parses the settings of topics. An invalid value causes an {@link IllegalArgumentException}. */
  static Map<String, KafkaSettings> parse(Collection<BackendProvider.Topic> topics) {
    Map<String, KafkaSettings> parsed = new TreeMap<>();
    for (BackendProvider.Topic topic : topics) {
      KafkaSettings added = parse(topic);
      for (KafkaSettings other : parsed.values()) {
        require(
            !(other.cluster.equals(added.cluster) && other.kafkaTopic.equals(added.kafkaTopic)),
            other.path + " and " + added.path + " name the same Kafka topic");
      }
      parsed.put(topic.name(), added);
    }
    return parsed;
  }

  private static KafkaSettings parse(BackendProvider.Topic topic) {
    String name = topic.name();
    Config own = topic.own();
    String path = topic.path() + ".kafka";
    require(
        !Mailbox.isPostbox(name),
        path + " is set, but a postbox needs keepers, which give each recipient only its messages");
    for (String key : OF_KEEPERS) {
      require(
          !own.hasPath(key),
          topic.path()
              + "."
              + key
              + " applies only to keepers, but the topic is on Kafka; remove it");
    }
    Config kafka = topic.all().getConfig("kafka");
    String servers = kafka.getString("bootstrap-servers").strip();
    String file = kafka.getString("properties-file");
    require(!servers.isEmpty() || !file.isEmpty(), path + ".bootstrap-servers must name a broker");
    String kafkaTopic = kafka.getString("topic");
    require(
        kafkaTopic.isEmpty() || own.hasPath("kafka.topic"),
        "kaiku.durable.topic.kafka.topic cannot be a default; set " + path + ".topic instead");
    kafkaTopic = kafkaTopic.isEmpty() ? name : kafkaTopic;
    require(
        NAME.matcher(kafkaTopic).matches(),
        path
            + ".topic must be set to 1 to 229 ASCII letters, digits, dots, hyphens and"
            + " underscores");
    require(
        !kafkaTopic.endsWith(CONTROL_SUFFIX) && !DeadLetterRecord.isDeadLetters(kafkaTopic),
        path + ".topic names a Kafka topic that belongs to another; choose another ending");
    require(
        !kafka.getBoolean("compact") || !(own.hasPath("max-age") || own.hasPath("max-bytes")),
        topic.path() + ": " + COMPACTED);
    int partitions = kafka.getInt("partitions");
    require(
        partitions >= 1 && partitions <= MAX_PARTITIONS,
        path + ".partitions must be 1 to " + MAX_PARTITIONS);
    int replicas = topic.count("kafka.replication-factor");
    require(replicas <= Short.MAX_VALUE, path + ".replication-factor is too large");
    TopicSpec spec = topic.spec();
    var settings =
        new KafkaSettings(
            path,
            new Cluster(servers, file.isEmpty() ? Optional.empty() : Optional.of(Path.of(file))),
            kafkaTopic,
            partitions,
            replicas,
            kafka.getBoolean("compact"),
            kafka.getString("live-events").equals("auto")
                ? Optional.empty()
                : Optional.of(kafka.getBoolean("live-events")),
            own.hasPath("max-age") && !spec.retention().keepsNeeded(),
            new TopicSpec(
                resolveAge(spec).retention(),
                spec.access(),
                spec.copies(),
                spec.dataCentres(),
                own.hasPath("deduplication-window") ? spec.deduplicationMs() : 0,
                0));
    String objection = objectionTo(settings.defaults);
    require(objection == null, topic.path() + ": " + objection);
    return settings;
  }

  /**
   * Replaces the age {@code auto} with no limit. Kafka deletes by age whether or not an event has
   * been handled, so only that keeps every event that is still needed.
   */
  static TopicSpec resolveAge(TopicSpec spec) {
    Manifest.Retention retention = spec.retention();
    return retention.keepsNeeded() ? spec.with(retention.withAge(Batch.MAX_NUMBER)) : spec;
  }

  /** Returns why Kafka cannot follow some rules, with the remedy, or null if it can. */
  static @Nullable String objectionTo(TopicSpec spec) {
    Manifest.Retention retention = spec.retention();
    if (!spec.access().equals(Manifest.Access.OPEN)) {
      return "Kafka cannot enforce lists of publishers, readers or managers; set them to auto for"
          + " this topic, and use Kafka's ACLs";
    } else if (spec.deduplicationMs() > 0) {
      return "Kafka does not deduplicate by event ID; remove the deduplication-window, and use"
          + " JdbcPositions or idempotent handlers";
    } else if (retention.maxEventsPerPublisher() > 0) {
      return "Kafka has no quota of stored events; set max-events-per-publisher to auto";
    } else if (retention.maxBytes() != Long.MAX_VALUE && !retention.discardsOldest()) {
      return "Kafka discards old events at max-bytes instead of refusing new ones; set when-full to"
          + " discard-oldest, or max-bytes to 0";
    }
    return spec.dataCentres() > 1
        ? "Kafka cannot require copies in several data centres; set data-centres to auto"
        : null;
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
