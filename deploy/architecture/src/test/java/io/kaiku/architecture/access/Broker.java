package io.kaiku.architecture.access;

import io.kaiku.harness.Wait;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/** A Kafka broker in this JVM, which creates topics on demand. */
final class Broker implements AutoCloseable {
  private static final String SETTINGS =
      """
      process.roles=broker,controller
      node.id=1
      listeners=PLAINTEXT://BROKER,CONTROLLER://QUORUM
      controller.listener.names=CONTROLLER
      controller.quorum.voters=1@QUORUM
      group.initial.rebalance.delay.ms=0
      offsets.topic.num.partitions=1
      offsets.topic.replication.factor=1
      transaction.state.log.num.partitions=1
      transaction.state.log.replication.factor=1
      transaction.state.log.min.isr=1
      log.cleaner.dedupe.buffer.size=2000000
      """;

  final String address;
  private final KafkaConfig config;
  private KafkaRaftServer server;
  private final KafkaProducer<String, String> producer;
  private final Admin admin;

  Broker(Path directory) throws IOException {
    int port = freePort(20_000 + (int) (ProcessHandle.current().pid() % 10_000));
    address = "127.0.0.1:" + port;
    String file =
        Files.writeString(
                directory.resolve("server.properties"),
                SETTINGS
                        .replace("BROKER", address)
                        .replace("QUORUM", "127.0.0.1:" + freePort(port + 1))
                    + "log.dirs="
                    + directory.resolve("log"))
            .toString();
    var unused =
        StorageTool.execute(
            new String[] {"format", "-t", new Uuid(1, 1).toString(), "-c", file}, System.out);
    config = KafkaConfig.fromProps(Utils.loadProps(file));
    server = launch(config);
    Map<String, Object> client = Map.of("bootstrap.servers", address);
    producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer());
    admin = Admin.create(client);
  }

  private static KafkaRaftServer launch(KafkaConfig config) {
    var started = new KafkaRaftServer(config, Time.SYSTEM);
    started.startup();
    return started;
  }

  /** Stops the broker for the duration of an action. */
  void whileDown(Runnable action) {
    server.shutdown();
    server.awaitShutdown();
    try {
      action.run();
    } finally {
      server = launch(config);
    }
  }

  private static int freePort(int first) {
    for (int port = first; ; port++) {
      try (var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        return socket.getLocalPort();
      } catch (IOException inUse) {
        // Try the next one.
      }
    }
  }

  void send(String topic, String value) throws InterruptedException, ExecutionException {
    var unused = producer.send(new ProducerRecord<>(topic, value)).get();
  }

  /** Returns the number of records in a topic that exists. */
  long size(String topic) {
    var partition = new TopicPartition(topic, 0);
    return Wait.value(
            admin
                .listOffsets(Map.of(partition, OffsetSpec.latest()))
                .partitionResult(partition)
                .toCompletionStage())
        .offset();
  }

  @Override
  public void close() {
    producer.close();
    admin.close();
    server.shutdown();
  }
}
