package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.error.Causes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The properties to write to one Kafka topic. The required ones state the user's rules. The
 * preferred ones are Kaiku's own choices, which managed services often restrict, and which are
 * {@linkplain #negotiate negotiated} with the cluster. Not thread-safe.
 */
final class TopicProperties {
  private static final Logger LOG = LoggerFactory.getLogger(TopicProperties.class);
  private static final String CLEANUP = "cleanup.policy";
  private static final String COPIES = "min.insync.replicas";

  /** The largest event, with room for its headers and those of its dead letter. */
  private static final int MAX_RECORD_BYTES = Manifest.MAX_EVENT_BYTES + (64 << 10);

  final String kafkaTopic;

  private final Map<String, String> required = new TreeMap<>();

  /** The preferences, in the order in which they are given up. */
  private final List<Preference> preferred = new ArrayList<>();

  /**
   * A property that the topic can work without.
   *
   * @param values the values to try, the best first
   * @param effect what follows if the cluster refuses the best value
   */
  private record Preference(String key, List<String> values, String effect) {}

  /**
   * A limit of the retention. Kafka deletes only whole segments, so each limit also needs segments
   * of a fraction of its value.
   */
  private enum Limit {
    BYTES("max-bytes", "retention.bytes", "segment.bytes", 2L * MAX_RECORD_BYTES, 1 << 30),
    AGE("max-age", "retention.ms", "segment.ms", 900_000, TopicInfo.DEFAULT_SEGMENT_MS);

    final String setting;
    final String key;
    final String segmentKey;
    final long minSegment;
    final long defaultSegment;

    Limit(String setting, String key, String segmentKey, long minSegment, long defaultSegment) {
      this.setting = setting;
      this.key = key;
      this.segmentKey = segmentKey;
      this.minSegment = minSegment;
      this.defaultSegment = defaultSegment;
    }

    /** Returns the limit for each partition, or -1 if there is none. */
    long of(TopicSpec spec, int partitions) {
      Manifest.Retention rule = spec.retention();
      return switch (this) {
        case BYTES ->
            rule.maxBytes() == Long.MAX_VALUE ? -1 : Math.ceilDiv(rule.maxBytes(), partitions);
        case AGE ->
            rule.maxAgeMs() == Batch.MAX_NUMBER ? -1 : Manifest.Retention.shown(rule.maxAgeMs());
      };
    }

    long segmentFor(long limit) {
      return limit < 0 ? defaultSegment : Math.clamp(limit / 4, minSegment, defaultSegment);
    }

    /** Returns the sizes or times to try if a cluster has a minimum for segments. */
    LongStream fallbacks() {
      return switch (this) {
        case BYTES -> LongStream.of(16, 50, 128).map(mebibytes -> mebibytes << 20);
        case AGE -> LongStream.of(60, 4 * 60, 24 * 60).map(TimeUnit.MINUTES::toMillis);
      };
    }

    String excess() {
      return "records can stay beyond " + setting + " by one segment";
    }
  }

  private TopicProperties(String kafkaTopic) {
    this.kafkaTopic = kafkaTopic;
  }

  /** Returns the properties of a new topic for events. */
  static TopicProperties ofEvents(KafkaSettings settings, TopicSpec spec, int replicas) {
    var properties =
        ofRecords(settings.kafkaTopic(), spec, settings.partitions(), settings.isCompacted());
    int copies = copiesOf(spec, replicas);
    if (spec.copies() > 0) {
      properties.required.put(COPIES, Integer.toString(copies));
    } else {
      properties.preferCopies(copies);
    }
    return properties;
  }

  /** Returns the properties of a new topic for dead letters, which has one partition. */
  static TopicProperties ofDeadLetters(String kafkaTopic, TopicSpec spec, int copies) {
    var properties = ofRecords(kafkaTopic, spec, 1, false);
    properties.preferCopies(copies);
    return properties;
  }

  /** Returns the properties of a new {@link ControlLog}. */
  static TopicProperties ofControl(String kafkaTopic, int copies) {
    var properties = new TopicProperties(kafkaTopic);
    properties.required.put(CLEANUP, "compact");
    // Each consumer reads the log at its start, and only closed segments are compacted.
    properties.preferSegment(
        Limit.BYTES, 1 << 20, Long.MAX_VALUE, "consumers can take longer to start");
    properties.preferCopies(copies);
    return properties;
  }

  private static TopicProperties ofRecords(
      String kafkaTopic, TopicSpec spec, int partitions, boolean isCompacted) {
    var properties = new TopicProperties(kafkaTopic);
    properties.required.put(CLEANUP, isCompacted ? "compact" : "delete");
    for (Limit limit : Limit.values()) {
      long value = limit.of(spec, partitions);
      properties.required.put(limit.key, Long.toString(value));
      if (!isCompacted && limit.segmentFor(value) < limit.defaultSegment) {
        properties.preferSegment(
            limit, limit.segmentFor(value), limit.defaultSegment, limit.excess());
      }
    }
    properties.prefer("max.message.bytes", MAX_RECORD_BYTES, "the largest events can be refused");
    properties.prefer(
        "message.timestamp.type",
        "LogAppendTime",
        "a start at a time can depend on the publishers' clocks");
    return properties;
  }

  /**
   * Returns what a change of the rules writes to one of the three topics. The dead letters and the
   * control log follow a rule only if they had the same value as the events, because a different
   * value is an operator's decision.
   */
  static TopicProperties ofChange(TopicInfo topic, TopicInfo events, TopicSpec wanted) {
    var properties = new TopicProperties(topic.kafkaTopic());
    int size = events.size();
    for (Limit limit : Limit.values()) {
      if (topic.expires()
          && follows(
              topic,
              limit.key,
              limit.of(topic.spec(), size),
              limit.of(events.spec(), size),
              limit.of(wanted, size))) {
        properties.change(topic, limit, limit.of(wanted, topic.size()));
      }
    }
    int copies = copiesOf(wanted, events.replicas());
    if (follows(topic, COPIES, topic.spec().copies(), events.spec().copies(), copies)) {
      properties.required.put(COPIES, Integer.toString(Math.min(copies, topic.replicas())));
    }
    return properties;
  }

  private static boolean follows(TopicInfo topic, String key, long own, long before, long after) {
    if (before == after || own == after) {
      return false;
    } else if (own != before) {
      LOG.warn(
          "the Kafka topic {} keeps its own {}={}; change that with Kafka's tools if needed",
          topic.kafkaTopic(),
          key,
          topic.text(key));
    }
    return own == before;
  }

  /** Changes a limit, and adapts the segments unless an operator has set them for this topic. */
  private void change(TopicInfo topic, Limit limit, long value) {
    required.put(limit.key, Long.toString(value));
    long current = topic.number(limit.segmentKey);
    long segment = limit.segmentFor(value);
    boolean adapts =
        topic.overrides(limit.segmentKey)
            ? segment != current && current == limit.segmentFor(topic.number(limit.key))
            : segment < Math.min(current, limit.defaultSegment);
    if (adapts) {
      preferSegment(limit, segment, current, limit.excess());
    } else {
      checkSegments(topic, limit, value);
    }
  }

  /** Logs a warning for each limit of an existing topic that its segments are too large for. */
  static void checkSegments(TopicInfo topic) {
    for (Limit limit : Limit.values()) {
      checkSegments(topic, limit, limit.of(topic.spec(), topic.size()));
    }
  }

  private static void checkSegments(TopicInfo topic, Limit limit, long value) {
    long current = topic.number(limit.segmentKey);
    if (value >= 0 && current > Math.max(value, limit.minSegment)) {
      LOG.warn(
          "the Kafka topic {} has {}={}, and {}; set it to {} if the cluster allows that",
          topic.kafkaTopic(),
          limit.segmentKey,
          current,
          limit.excess(),
          limit.segmentFor(value));
    }
  }

  private static int copiesOf(TopicSpec spec, int replicas) {
    if (spec.copies() > replicas) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          spec.copies() + " copies are required, but the replication factor is " + replicas);
    }
    return spec.copies() > 0 ? spec.copies() : Math.min(2, replicas);
  }

  private void preferCopies(int copies) {
    prefer(COPIES, copies, "the cluster decides how many copies an acknowledged record has");
  }

  private void prefer(String key, Object value, String effect) {
    preferred.add(new Preference(key, List.of(value.toString()), effect));
  }

  private void preferSegment(Limit limit, long best, long current, String effect) {
    LongStream fallbacks = limit.fallbacks().filter(value -> value > best && value < current);
    List<String> values =
        LongStream.concat(LongStream.of(best), fallbacks).mapToObj(Long::toString).toList();
    preferred.add(new Preference(limit.segmentKey, values, effect));
  }

  Map<String, String> required() {
    return new TreeMap<>(required);
  }

  /**
   * Returns the best properties that the cluster accepts, and logs a warning for each preference
   * that it refuses. Refusals have no common format, so the preferences are removed until the rest
   * is accepted, and are then added again one at a time.
   *
   * @param validation sends a request that changes nothing
   * @throws PolicyViolationException if the cluster refuses even the required properties
   */
  Map<String, String> negotiate(Function<Map<String, String>, Future<?>> validation) {
    Map<String, String> config = required();
    preferred.forEach(each -> config.put(each.key, each.values.getFirst()));
    int removed = 0;
    ApiException refusal;
    while ((refusal = refusalOf(validation.apply(config))) != null) {
      if (removed == preferred.size()) {
        throw new PolicyViolationException(
            "the topic "
                + kafkaTopic
                + " with "
                + required
                + " is not allowed: "
                + Causes.describe(refusal)
                + ("-1".equals(required.get(Limit.AGE.key))
                    ? "; if the cluster requires a limit of age, state a max-age"
                    : ""),
            refusal);
      }
      config.remove(preferred.get(removed++).key);
    }
    preferred.subList(0, removed).forEach(each -> addBest(each, config, validation));
    return config;
  }

  private void addBest(
      Preference preference,
      Map<String, String> config,
      Function<Map<String, String>, Future<?>> validation) {
    ApiException first = null;
    for (String value : preference.values) {
      config.put(preference.key, value);
      ApiException refusal = refusalOf(validation.apply(config));
      if (refusal == null) {
        break;
      }
      config.remove(preference.key);
      first = first == null ? refusal : first;
    }
    if (first != null) {
      LOG.warn(
          "Kafka refuses {}={} for the topic {} ({}); it gets {} instead, so {}",
          preference.key,
          preference.values.getFirst(),
          kafkaTopic,
          Causes.describe(first),
          config.getOrDefault(preference.key, "the cluster's value"),
          preference.effect);
    }
  }

  /** Returns why the cluster refuses some properties, or null if it accepts them. */
  private static @Nullable ApiException refusalOf(Future<?> validation) {
    try {
      Cluster.await(validation);
      return null;
    } catch (PolicyViolationException | InvalidRequestException e) {
      return e;
    } catch (InvalidConfigurationException e) {
      // Its subclasses report other faults, such as a denial or too few brokers.
      if (e.getClass() != InvalidConfigurationException.class) {
        throw e;
      }
      return e;
    }
  }
}
