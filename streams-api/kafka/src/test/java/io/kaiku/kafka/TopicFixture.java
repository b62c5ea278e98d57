package io.kaiku.kafka;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;

/** A network with one durable topic, which has the name of the test. */
abstract class TopicFixture {
  static final int KEYS = 20;

  @AutoClose final TestNetwork network = new TestNetwork();
  String name;

  @BeforeEach
  void chooseName(TestInfo test) {
    name = test.getTestMethod().orElseThrow().getName();
  }

  /** Returns the settings that every service has for the topic. */
  abstract String settings();

  /** Returns the settings of a topic on Kafka, with further ones for its section. */
  final String onKafka(String servers, String section) {
    return "kaiku.durable.topics."
        + name
        + ".kafka { bootstrap-servers = \""
        + servers
        + "\", "
        + section
        + " }";
  }

  static String propertiesFile(Path directory, String content) throws IOException {
    Path file = Files.writeString(Files.createTempFile(directory, "kafka", ".properties"), content);
    return "properties-file = " + ConfigUtil.quoteString(file.toString());
  }

  final EventBus start(String service) {
    return start(service, settings());
  }

  final EventBus start(String service, String settings) {
    return network.start(service, builder -> builder.config(settings));
  }

  /** Starts a service that declares the topic, and returns that. */
  final DurableTopic<String> declare(String service) {
    return declare(start(service));
  }

  final DurableTopic<String> declare(EventBus bus) {
    Wait.value(bus.catalogue().declare(TopicDefinition.of(name)));
    return topicOf(bus);
  }

  final DurableTopic<String> topicOf(EventBus bus) {
    return bus.topic(name, Codec.utf8()).durable();
  }

  static String keyOf(String number) {
    return "k" + Integer.parseInt(number) % KEYS;
  }

  static void publishNumbers(DurableTopic<String> topic, int first, int last) {
    BridgeFixture.numbers(first, last).stream()
        .map(number -> topic.publish(number, Meta.key(keyOf(number))))
        .toList()
        .forEach(Wait::value);
  }

  static void assertInOrder(Collection<String> values, int last) {
    BridgeFixture.assertInOrder(List.copyOf(values), last, KEYS);
  }

  static <T> List<Message<T>> replay(EventLog<T> log, Start start) {
    List<Message<T>> messages = new ArrayList<>();
    Wait.value(log.replay(start).forEach(messages::add));
    return messages;
  }

  static List<String> valuesOf(List<Message<String>> messages) {
    return messages.stream().map(Message::value).toList();
  }

  /** Waits until each of some consumers of a subscription has a share. */
  final void awaitShares(EventLog<?> log, String subscription, int consumers) {
    network.awaitSubscription(
        log,
        subscription,
        status ->
            status.members().size() == consumers
                && status.members().stream().allMatch(member -> member.buckets() > 0));
  }
}
