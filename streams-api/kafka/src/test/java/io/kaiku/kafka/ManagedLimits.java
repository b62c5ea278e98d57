package io.kaiku.kafka;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/**
 * The policies of a broker that imitates managed services. A topic whose name contains "Minimum"
 * has lower limits for its segments, as on Confluent Cloud. One whose name contains "Fixed" takes
 * only a cleanup policy and a retention of at least a day, as on serverless offerings.
 */
public final class ManagedLimits implements CreateTopicPolicy, AlterConfigPolicy {
  static final String SETTINGS =
      """
      create.topic.policy.class.name=io.kaiku.kafka.ManagedLimits
      alter.config.policy.class.name=io.kaiku.kafka.ManagedLimits
      """;

  @Override
  public void validate(CreateTopicPolicy.RequestMetadata request) {
    check(request.topic(), request.configs());
  }

  @Override
  public void validate(AlterConfigPolicy.RequestMetadata request) {
    check(request.resource().name(), request.configs());
  }

  private static void check(String topic, Map<String, String> config) {
    if (topic.contains("Minimum")) {
      requireAtLeast(config, "segment.bytes", 50 << 20);
      requireAtLeast(config, "segment.ms", TimeUnit.HOURS.toMillis(4));
    } else if (topic.contains("Fixed")) {
      requireAtLeast(config, "retention.ms", TimeUnit.DAYS.toMillis(1));
      if (!Set.of("cleanup.policy", "retention.ms", "retention.bytes")
          .containsAll(config.keySet())) {
        throw new InvalidConfigurationException("a property cannot be set");
      }
    }
  }

  private static void requireAtLeast(Map<String, String> config, String key, long minimum) {
    if (config.containsKey(key) && Long.parseLong(config.get(key)) < minimum) {
      throw new PolicyViolationException(key + " must be at least " + minimum);
    }
  }

  @Override
  public void configure(Map<String, ?> settings) {}

  @Override
  public void close() {}
}
