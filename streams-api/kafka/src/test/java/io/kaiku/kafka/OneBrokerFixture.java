package io.kaiku.kafka;

import static org.apache.kafka.common.acl.AclOperation.DESCRIBE_CONFIGS;
import static org.apache.kafka.common.acl.AclOperation.READ;
import static org.apache.kafka.common.acl.AclOperation.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.resource.ResourceType;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;

/** A topic with one partition on one broker with {@link ManagedLimits}, and Kaiku's warnings. */
abstract class OneBrokerFixture extends TopicFixture {
  @AutoClose static KafkaBroker kafka;

  @AutoClose final CapturedLog log = new CapturedLog(Level.WARN, "io.kaiku");
  @TempDir Path directory;

  @BeforeAll
  static void startBroker(@TempDir Path data) throws IOException {
    kafka =
        new KafkaBroker(
            data,
            ManagedLimits.SETTINGS
                + "log.retention.check.interval.ms=500\nlog.initial.task.delay.ms=0\n");
  }

  @Override
  String settings() {
    return onKafka(kafka.address, "partitions = 1");
  }

  final String dead() {
    return name + ".dead";
  }

  final String control() {
    return name + ".kaiku-subscriptions";
  }

  /** Starts a service to which the ACLs apply. */
  final EventBus startAs(String user) throws IOException {
    String login = propertiesFile(directory, KafkaBroker.loginOf(user, "secret"));
    return start(
        user, onKafka(kafka.saslAddress, "partitions = 1, replication-factor = 1, " + login));
  }

  /** Grants exactly the rights that the manual lists for a consumer. */
  final void allowConsumer(String user, String subscription) {
    kafka.allow(user, ResourceType.GROUP, name + ":" + subscription, READ);
    kafka.allow(user, ResourceType.TOPIC, name, READ, DESCRIBE_CONFIGS);
    kafka.allow(user, ResourceType.TOPIC, dead(), WRITE, DESCRIBE_CONFIGS);
    kafka.allow(user, ResourceType.TOPIC, control(), READ, WRITE, DESCRIBE_CONFIGS);
  }

  final boolean hasWarned(String... parts) {
    return log.hasLine(parts);
  }

  final void assertWarned(String... parts) {
    assertThat(hasWarned(parts)).as("%s in %s", List.of(parts), log.lines()).isTrue();
  }

  final OffsetAndMetadata commitOf(String subscription) {
    var commits = kafka.admin.listConsumerGroupOffsets(name + ":" + subscription);
    return Wait.result(commits.partitionsToOffsetAndMetadata()).get(new TopicPartition(name, 0));
  }
}
