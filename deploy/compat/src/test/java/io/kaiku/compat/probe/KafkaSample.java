package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.print;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.admin.Admin;

/**
 * An {@link OrderHistory} on Kafka, which has commit metadata and every kind of record of the
 * control topic. The sample is the directory of a broker, because those records refer to the IDs
 * that Kafka has given to the topics.
 */
record KafkaSample(Path directory, String brokerClassPath) implements Samples.Sample {
  private static final String BROKER_SETTINGS =
      """
      process.roles=broker,controller
      node.id=1
      listeners=PLAINTEXT://BROKER,CONTROLLER://QUORUM
      controller.listener.names=CONTROLLER
      controller.quorum.voters=1@QUORUM
      auto.create.topics.enable=false
      group.initial.rebalance.delay.ms=0
      offsets.topic.num.partitions=1
      offsets.topic.replication.factor=1
      broker.heartbeat.interval.ms=500
      log.cleaner.dedupe.buffer.size=2000000
      log.dirs=broker
      """;

  private interface Client {
    void run(OrderHistory history, Admin admin) throws Exception;
  }

  @Override
  public void write() throws Exception {
    withBroker(
        (history, admin) -> {
          await(history.bus().catalogue().declare(TopicDefinition.of(OrderHistory.TOPIC)));
          history.writeFirstPart();
          // Only the control topic has the position of a subscription whose offsets have expired.
          history.consumeRest("expired");
          admin.deleteConsumerGroups(List.of("orders:expired")).all().get();
          history.writeSecondPart();
        });
    // Kafka builds its indexes again, some of which take 10 MiB.
    try (var files = Files.walk(directory)) {
      for (Path index : files.filter(file -> file.toString().endsWith("index")).toList()) {
        Files.delete(index);
      }
    }
  }

  @Override
  public void read() throws Exception {
    withBroker((history, admin) -> history.read("kafka"));
  }

  private void withBroker(Client client) throws Exception {
    int port = freePort(20_000 + (int) (ProcessHandle.current().pid() % 10_000));
    String address = "127.0.0.1:" + port;
    Path settings =
        Files.writeString(
            directory.resolve("server.properties"),
            BROKER_SETTINGS
                .replace("BROKER", address)
                .replace("QUORUM", "127.0.0.1:" + freePort(port + 1)));
    List<String> command = Jvm.command(Jvm.shortLived("-Xmx512m", "-cp", brokerClassPath));
    command.addAll(List.of(KafkaServer.class.getName(), settings.toString()));
    try (var broker =
        new ChildProcess(
            new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true))) {
      CompletableFuture<Void> exit = broker.readOutput(line -> print("broker", line));
      try (Admin admin =
          Admin.create(Map.of("bootstrap.servers", address, "default.api.timeout.ms", 150_000))) {
        awaitUntil(() -> !admin.describeCluster().nodes().get().isEmpty());
        try (EventBus bus =
            EventBus.builder()
                .listen("/memory/0")
                .config(
                    "kaiku.durable.topics.orders.kafka { partitions = 2, bootstrap-servers = "
                        + ConfigUtil.quoteString(address)
                        + " }")
                .startBlocking()) {
          client.run(new OrderHistory(bus), admin);
        }
      }
      broker.closeInput();
      exit.join();
    }
    Files.delete(settings);
  }

  private static int freePort(int first) throws IOException {
    for (int port = first; ; port++) {
      try (var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        return socket.getLocalPort();
      } catch (BindException inUse) {
        // Try the next one.
      }
    }
  }
}
