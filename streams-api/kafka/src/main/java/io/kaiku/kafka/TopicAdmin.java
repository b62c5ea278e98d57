package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.error.Causes;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigsOptions;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.ListOffsetsResult;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Creates and describes the three Kafka topics of a durable topic: its events, its dead letters and
 * its {@link ControlLog}. The methods block, and throw Kafka's exceptions. Thread-safe.
 */
final class TopicAdmin {
  private static final Logger LOG = LoggerFactory.getLogger(TopicAdmin.class);
  private static final long REFRESH_MS = 10_000;

  /** How long a broker may take to learn of a new topic. */
  private static final long SPREAD_MS = 2_000;

  private static final long READY_MS = 10_000;
  private static final long PAUSE_MS = 50;

  private static final int DEFAULT_REPLICAS = 3;

  final String name;
  final KafkaSettings settings;
  final Cluster cluster;
  final TopicPartition control;

  private final Map<String, Known> known = new ConcurrentHashMap<>();

  private record Known(TopicInfo info, long foundMs, AtomicLong refreshMs) {
    Known(TopicInfo info, long nowMs) {
      this(info, nowMs, new AtomicLong(nowMs + REFRESH_MS));
    }
  }

  /** A Kafka topic is known to be missing, and the ACLs forbid its creation. */
  private static final class CreationDenied extends AuthorizationException {
    private static final long serialVersionUID = 1;

    CreationDenied(TopicProperties topic, AuthorizationException cause) {
      super(
          "the topic "
              + topic.kafkaTopic
              + " does not exist; allow this client to Create it, or create it with "
              + topic.required(),
          cause);
    }
  }

  TopicAdmin(String name, KafkaSettings settings, Cluster cluster) {
    this.name = name;
    this.settings = settings;
    this.cluster = cluster;
    this.control = new TopicPartition(settings.kafkaTopic() + KafkaSettings.CONTROL_SUFFIX, 0);
  }

  /** Returns the Kafka topic for the durable topic or for its dead letters. */
  String kafkaTopicOf(String topic) {
    return topic.equals(name)
        ? settings.kafkaTopic()
        : DeadLetterRecord.topicFor(settings.kafkaTopic());
  }

  /** Returns the consumer group of a subscription. The name of a Kafka topic has no colon. */
  String groupOf(String topic, String subscription) {
    return kafkaTopicOf(topic) + ":" + subscription;
  }

  /** Describes the durable topic or its dead letters, if that Kafka topic exists. */
  Optional<TopicInfo> find(String topic) {
    Optional<TopicInfo> found = describe(topic, kafkaTopicOf(topic));
    found.ifPresentOrElse(
        info -> known.put(topic, new Known(info, Cluster.nowMs())), () -> known.remove(topic));
    return found;
  }

  private Optional<TopicInfo> describe(String topic, String kafkaTopic) {
    Admin admin = cluster.admin();
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, kafkaTopic);
    var config = admin.describeConfigs(List.of(resource)).values().get(resource);
    var description = admin.describeTopics(List.of(kafkaTopic)).allTopicNames();
    try {
      return Optional.of(
          new TopicInfo(
              topic,
              Objects.requireNonNull(Cluster.await(description).get(kafkaTopic)),
              Cluster.await(Objects.requireNonNull(config))));
    } catch (UnknownTopicOrPartitionException e) {
      return Optional.empty();
    } catch (TopicAuthorizationException e) {
      throw Causes.attach(
          new TopicAuthorizationException(
              "this client needs Describe and DescribeConfigs on the topic " + kafkaTopic),
          e);
    }
  }

  /** Describes a topic that must exist. A missing dead-letter topic is created. */
  TopicInfo require(String topic) {
    Optional<TopicInfo> found = find(topic);
    if (found.isEmpty() && !topic.equals(name)) {
      createDeadLetters(require(name));
    }
    long deadlineMs = Cluster.nowMs() + SPREAD_MS;
    while (found.isEmpty() && Cluster.nowMs() < deadlineMs) {
      cluster.pause(4 * PAUSE_MS);
      found = find(topic);
    }
    return found.orElseThrow(
        () ->
            new DurableFailure(
                DurableFailure.Kind.UNAVAILABLE,
                "the Kafka topic " + kafkaTopicOf(topic) + " does not exist; declare " + name));
  }

  /**
   * Returns the latest description without blocking, and renews it in the background. An old
   * description is not returned, because the topic may have been replaced meanwhile.
   */
  Optional<TopicInfo> recent(String topic) {
    Known last = known.get(topic);
    long nowMs = Cluster.nowMs();
    if (last != null && nowMs >= last.refreshMs.get()) {
      last.refreshMs.set(nowMs + REFRESH_MS);
      var unused = cluster.call(() -> find(topic));
    }
    return Optional.ofNullable(last)
        .filter(it -> nowMs - it.foundMs < 3 * REFRESH_MS)
        .map(Known::info);
  }

  /**
   * Returns the {@linkplain #recent latest description} of a topic that a reader uses, or throws if
   * the topic has been deleted since.
   */
  TopicInfo requireUnchanged(TopicInfo topic) {
    TopicInfo latest = recent(topic.name()).or(() -> find(topic.name())).orElse(null);
    if (latest == null || !latest.id().equals(topic.id())) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "the Kafka topic " + topic.kafkaTopic() + " has been deleted");
    }
    return latest;
  }

  /** Creates the control log unless it exists, as for a topic that Kafka's tools have made. */
  void requireControl() {
    Optional<TopicInfo> found = describe(name, control.topic());
    if (found.filter(log -> !log.isCompacted() || log.expires()).isPresent()) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "the Kafka topic "
              + control.topic()
              + " would lose subscriptions; set its cleanup.policy to compact, and turn off the"
              + " brokers' auto.create.topics.enable");
    } else if (found.isEmpty()) {
      TopicInfo events = require(name);
      create(TopicProperties.ofControl(control.topic(), events.minCopies()), 1, events.replicas());
    }
  }

  /** Creates the topics that are missing, and returns the actual rules. */
  TopicSpec declare(TopicSpec spec) {
    boolean isNew = find(name).isEmpty();
    if (isNew) {
      int replicas =
          settings.replicationFactor() > 0 ? settings.replicationFactor() : defaultReplicas();
      create(TopicProperties.ofEvents(settings, spec, replicas), settings.partitions(), replicas);
    }
    TopicInfo events = require(name);
    if (!isNew) {
      TopicProperties.checkSegments(events);
    }
    checkAge(events, spec.retention().maxAgeMs());
    for (Runnable step : List.<Runnable>of(this::declareDeadLetters, this::requireControl)) {
      try {
        step.run();
      } catch (AuthorizationException e) {
        // A publisher declares a topic at each start, and needs no right on the other two.
        if (isNew) {
          throw e;
        } else if (e instanceof CreationDenied) {
          LOG.warn("the topic {} is incomplete: {}", name, e.getMessage());
        }
      }
    }
    return events.spec();
  }

  /** Logs what the age of a topic means, and fails if it is less than its settings state. */
  private void checkAge(TopicInfo events, long wantedMs) {
    long actualMs = events.spec().retention().maxAgeMs();
    Duration age = Duration.ofMillis(Manifest.Retention.shown(actualMs));
    if (settings.statesMaxAge() && actualMs < wantedMs) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "the Kafka topic "
              + events.kafkaTopic()
              + " deletes events after "
              + age
              + ", which is less than the max-age in its settings; change the topic first, as with"
              + " kaiku topics change");
    } else if (actualMs < Batch.MAX_NUMBER) {
      LOG.atLevel(actualMs < wantedMs ? Level.WARN : Level.INFO)
          .log(
              "Kafka deletes the events of {} after {}, even if a subscription has not handled"
                  + " them; to keep them, change its max-age to auto",
              name,
              age);
    } else if (events.expires()) {
      LOG.info(
          "Kafka keeps the events of {} without a limit of age, even after they are handled; to"
              + " free its disks, state a max-age",
          name);
    }
  }

  private void declareDeadLetters() {
    TopicInfo letters = require(DeadLetterRecord.topicFor(name));
    if (letters.isCompacted()) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "the Kafka topic "
              + letters.kafkaTopic()
              + " would keep only the last dead letter of each key; set its cleanup.policy to"
              + " delete");
    }
  }

  /**
   * Returns the default replication factor. If few brokers are running, others may be down, so the
   * replication factor of Kafka's offsets topic is taken as the intended size of the cluster.
   */
  private int defaultReplicas() {
    Collection<Node> brokers = Cluster.await(cluster.admin().describeCluster().nodes());
    if (brokers.isEmpty() || brokers.size() >= DEFAULT_REPLICAS) {
      return DEFAULT_REPLICAS;
    }
    var broker =
        new ConfigResource(ConfigResource.Type.BROKER, brokers.iterator().next().idString());
    Config config =
        Objects.requireNonNull(
            Cluster.await(cluster.admin().describeConfigs(List.of(broker)).all()).get(broker));
    ConfigEntry intended = config.get("offsets.topic.replication.factor");
    return intended == null
        ? DEFAULT_REPLICAS
        : Math.min(DEFAULT_REPLICAS, Integer.parseInt(intended.value()));
  }

  private void createDeadLetters(TopicInfo events) {
    TopicSpec spec = events.expires() ? events.spec() : settings.defaults();
    String kafkaTopic = kafkaTopicOf(DeadLetterRecord.topicFor(name));
    create(
        TopicProperties.ofDeadLetters(kafkaTopic, spec, events.minCopies()), 1, events.replicas());
  }

  private void create(TopicProperties properties, int partitions, int replicas) {
    String kafkaTopic = properties.kafkaTopic;
    var topic = new NewTopic(kafkaTopic, partitions, (short) replicas);
    try {
      Map<String, String> accepted =
          properties.negotiate(config -> sendCreation(topic.configs(config), true));
      Cluster.await(sendCreation(topic.configs(accepted), false));
      awaitLeaders(
          IntStream.range(0, partitions).mapToObj(i -> new TopicPartition(kafkaTopic, i)).toList());
    } catch (InvalidReplicationFactorException e) {
      // Brokers that are missing may still be starting, so this is an outage and not a refusal.
      throw new DurableFailure(
              DurableFailure.Kind.UNAVAILABLE, "Kafka has too few brokers: " + e.getMessage())
          .causedBy(e);
    } catch (TopicExistsException e) {
      awaitLeaders(List.of(new TopicPartition(kafkaTopic, 0)));
    } catch (AuthorizationException e) {
      throw new CreationDenied(properties, e);
    }
  }

  private Future<?> sendCreation(NewTopic topic, boolean onlyValidates) {
    var options = new CreateTopicsOptions().validateOnly(onlyValidates);
    return cluster.admin().createTopics(List.of(topic), options).all();
  }

  /**
   * Waits until the leaders of new partitions respond. Otherwise a partition could reject a
   * producer's first batch and accept its second, which would reorder the events.
   */
  private void awaitLeaders(List<TopicPartition> partitions) {
    for (long deadlineMs = Cluster.nowMs() + READY_MS; ; cluster.pause(PAUSE_MS)) {
      try {
        var unused = offsets(partitions, OffsetSpec.latest());
        return;
      } catch (UnknownTopicOrPartitionException e) {
        if (Cluster.nowMs() >= deadlineMs) {
          throw e;
        }
      }
    }
  }

  /**
   * Writes the properties that a change concerns. All requests are validated first, and the events
   * are changed last, so that a repetition completes a change that was interrupted.
   */
  TopicSpec alter(UnaryOperator<TopicSpec> change) {
    TopicInfo events =
        find(name).orElseThrow(() -> new DurableFailure(DurableFailure.Kind.NOT_FOUND, name));
    TopicSpec wanted = change.apply(events.spec());
    if (!events.expires() && !wanted.retention().equals(events.spec().retention())) {
      throw DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, KafkaSettings.COMPACTED);
    }
    Map<String, Map<String, String>> changes = new LinkedHashMap<>();
    if (wanted.copies() != events.spec().copies()) {
      describe(name, control.topic())
          .ifPresent(log -> plan(TopicProperties.ofChange(log, events, wanted), changes));
    }
    for (TopicInfo topic : List.of(require(DeadLetterRecord.topicFor(name)), events)) {
      plan(TopicProperties.ofChange(topic, events, wanted), changes);
    }
    changes.forEach((kafkaTopic, config) -> Cluster.await(sendChange(kafkaTopic, config, false)));
    changes.forEach(this::awaitVisible);
    return wanted;
  }

  private void plan(TopicProperties change, Map<String, Map<String, String>> changes) {
    if (!change.required().isEmpty()) {
      changes.put(
          change.kafkaTopic,
          change.negotiate(config -> sendChange(change.kafkaTopic, config, true)));
    }
  }

  private Future<?> sendChange(
      String kafkaTopic, Map<String, String> config, boolean onlyValidates) {
    List<AlterConfigOp> operations =
        config.entrySet().stream()
            .map(entry -> new ConfigEntry(entry.getKey(), entry.getValue()))
            .map(entry -> new AlterConfigOp(entry, AlterConfigOp.OpType.SET))
            .toList();
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, kafkaTopic);
    var options = new AlterConfigsOptions().validateOnly(onlyValidates);
    return cluster.admin().incrementalAlterConfigs(Map.of(topic, operations), options).all();
  }

  /** Waits briefly until a broker reports a change, because the next change is compared with it. */
  private void awaitVisible(String kafkaTopic, Map<String, String> config) {
    Predicate<TopicInfo> isStale =
        topic -> config.keySet().stream().anyMatch(key -> !topic.text(key).equals(config.get(key)));
    long deadlineMs = Cluster.nowMs() + SPREAD_MS;
    while (describe(name, kafkaTopic).filter(isStale).isPresent() && Cluster.nowMs() < deadlineMs) {
      cluster.pause(PAUSE_MS);
    }
  }

  /** Deletes the events last, so that a repetition completes a deletion that was interrupted. */
  boolean delete() {
    delete(control.topic());
    delete(kafkaTopicOf(DeadLetterRecord.topicFor(name)));
    known.clear();
    return delete(settings.kafkaTopic());
  }

  private boolean delete(String kafkaTopic) {
    try {
      Cluster.await(cluster.admin().deleteTopics(List.of(kafkaTopic)).all());
      return true;
    } catch (UnknownTopicOrPartitionException e) {
      return false;
    }
  }

  /** Returns an offset of each partition, or -1 where none matches. */
  List<Long> offsets(List<TopicPartition> partitions, OffsetSpec spec) {
    return positions(partitions, spec).stream().map(Position::offset).toList();
  }

  /** Returns the {@link #offsets} with their leader epochs. */
  List<Position> positions(List<TopicPartition> partitions, OffsetSpec spec) {
    ListOffsetsResult result =
        cluster
            .admin()
            .listOffsets(
                partitions.stream().collect(Collectors.toMap(each -> each, each -> spec)),
                new ListOffsetsOptions(cluster.clients.isolationLevel()));
    return partitions.stream()
        .map(partition -> Cluster.await(result.partitionResult(partition)))
        .map(found -> new Position(found.offset(), found.leaderEpoch()))
        .toList();
  }

  /** Returns the position in each partition at which a subscription or a replay begins. */
  List<Position> positionsOf(TopicInfo topic, StartPoint start) {
    if (start.offset() == 0 && start.timeMs() == SubscriptionChange.BEGINNING) {
      return positions(topic.partitions(), OffsetSpec.earliest());
    }
    List<Position> ends = positions(topic.partitions(), OffsetSpec.latest());
    if (start.offset() > 0) {
      if (topic.size() > 1 || start.offset() > ends.getFirst().offset() + 1) {
        throw DurableFailure.refused(
            DurableFailure.Kind.UNAVAILABLE,
            topic.size() > 1
                ? "a Kafka topic with several partitions has no offsets; start at a time instead"
                : "the offset " + start.offset() + " is beyond the end of the topic");
      }
      long first = offsets(topic.partitions(), OffsetSpec.earliest()).getFirst();
      return List.of(new Position(Math.max(first, start.offset() - 1), ends.getFirst().epoch()));
    } else if (start.needsEnd()) {
      return ends;
    }
    List<Position> found = positions(topic.partitions(), OffsetSpec.forTimestamp(start.timeMs()));
    return IntStream.range(0, ends.size())
        .mapToObj(index -> found.get(index).offset() < 0 ? ends.get(index) : found.get(index))
        .toList();
  }
}
