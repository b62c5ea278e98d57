package io.kaiku.lab.bench.durable;

import com.typesafe.config.ConfigUtil;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.harness.ChildProcess;
import io.kaiku.lab.bench.process.ExternalTool;
import io.kaiku.lab.bench.process.FreePorts;
import io.kaiku.lab.bench.process.ToolCache;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.store.Setup;
import java.io.File;
import java.io.IOException;
import java.io.StringReader;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The NATS servers or Kafka brokers of one run. Clients and replicas connect with TLS. */
final class RivalCluster implements AutoCloseable {
  static final String KAFKA_VERSION = "4.4.0";

  private static final long START_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(5);

  private static final String KAFKA_POM =
      String.format(
          Locale.ROOT,
          """
          <project>
            <modelVersion>4.0.0</modelVersion>
            <groupId>io.kaiku</groupId><artifactId>kafka</artifactId><version>0</version>
            <dependencies>
              <dependency>
                <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>%s</version>
              </dependency>
              <dependency>
                <groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version>
              </dependency>
            </dependencies>
          </project>
          """,
          KAFKA_VERSION);

  /** The options of kafka-server-start.sh. */
  private static final List<String> KAFKA_JVM =
      List.of(
          "-Xms1g",
          "-Xmx1g",
          "-XX:+UseG1GC",
          "-XX:MaxGCPauseMillis=20",
          "-XX:InitiatingHeapOccupancyPercent=35",
          "-XX:+ExplicitGCInvokesConcurrent",
          "-XX:MaxInlineLevel=15");

  private static final String KAFKA_SETTINGS =
      """
      process.roles=broker,controller
      controller.listener.names=CONTROLLER
      listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT
      inter.broker.listener.name=SSL
      ssl.keystore.type=PKCS12
      ssl.truststore.type=PEM
      socket.send.buffer.bytes=-1
      socket.receive.buffer.bytes=-1
      replica.socket.receive.buffer.bytes=-1
      replica.fetch.max.bytes=8388608
      offsets.topic.num.partitions=1
      initial.broker.registration.timeout.ms=300000
      group.initial.rebalance.delay.ms=0
      """;

  private final List<ChildProcess> servers = new ArrayList<>();
  private final List<String> addresses = new ArrayList<>();

  /** Downloads Kafka unless the user's cache has it, and returns the directory of its jars. */
  static Path kafkaJars() throws IOException {
    return ToolCache.get(
        "kafka",
        KAFKA_VERSION,
        jars -> {
          Path pom = Files.writeString(jars.resolveSibling("pom.xml"), KAFKA_POM);
          ExternalTool.run(
              new ProcessBuilder(
                  "mvn",
                  "-q",
                  "-B",
                  "-f",
                  pom.toString(),
                  "dependency:copy-dependencies",
                  "-DoutputDirectory=" + jars),
              "download Kafka",
              "install Maven");
        });
  }

  /**
   * Starts the servers, each with a subdirectory for its data. They may still be electing a leader.
   */
  void start(Setup setup, TlsCredentials credentials, Path directory) throws IOException {
    List<String> internal =
        Stream.generate(RivalCluster::freeAddress).limit(setup.copies()).toList();
    for (int index = 0; index < setup.copies(); index++) {
      Path data = directory.resolve("server" + index);
      if (setup.system().equals("nats")) {
        var server = new NatsServer(credentials, natsSettings(setup, index, internal, data));
        servers.add(server.child());
        addresses.add(server.url());
      } else {
        addresses.add(freeAddress());
        Path settings = directory.resolve("server" + index + ".properties");
        try (var out = Files.newOutputStream(settings)) {
          kafkaSettings(setup, index, internal, credentials, data).store(out, null);
        }
        ExternalTool.run(
            kafka(
                List.of("-XX:TieredStopAtLevel=1"),
                "kafka.tools.StorageTool",
                "format",
                "--cluster-id",
                "kaiku-bench-durable-00",
                "--config",
                settings.toString()),
            "format Kafka's storage",
            "use a JDK");
        servers.add(
            new ChildProcess(
                    kafka(KAFKA_JVM, "kafka.Kafka", settings.toString())
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .redirectError(ProcessBuilder.Redirect.INHERIT))
                .killOnShutdown());
      }
    }
    for (int index = 0; setup.system().equals("kafka") && index < setup.copies(); index++) {
      awaitListening(servers.get(index), addresses.get(index));
    }
  }

  private static void awaitListening(ChildProcess broker, String address) {
    int port = Integer.parseInt(address.substring(address.indexOf(':') + 1));
    long startNanos = System.nanoTime();
    while (broker.process().isAlive() && System.nanoTime() - startNanos < START_TIMEOUT_NANOS) {
      try {
        new Socket(InetAddress.getLoopbackAddress(), port).close();
        return;
      } catch (IOException refused) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
      }
    }
    throw new CommandException(
        ExitCode.FAILED, "a Kafka broker has not started; see its output above");
  }

  private static String freeAddress() {
    return "127.0.0.1:" + FreePorts.next();
  }

  private static String natsSettings(Setup setup, int index, List<String> routes, Path data) {
    String single =
        String.format(
            Locale.ROOT,
            "server_name: \"%s\"\njetstream { store_dir: %s%s }\n",
            index,
            ConfigUtil.quoteString(data.toString()),
            setup.syncs() ? ", sync_interval: always" : "");
    String cluster =
        String.format(
            Locale.ROOT,
            """
            cluster {
              name: bench, listen: "%s", routes: [%s]
              tls { cert_file: "certificate.pem", key_file: "key.pem", ca_file: "certificate.pem", timeout: 30 }
            }
            """,
            routes.get(index),
            routes.stream()
                .map(route -> "\"nats://" + route + '"')
                .collect(Collectors.joining(", ")));
    return setup.copies() == 1 ? single : single + cluster;
  }

  private Properties kafkaSettings(
      Setup setup, int index, List<String> controllers, TlsCredentials credentials, Path data)
      throws IOException {
    var settings = new Properties();
    settings.load(new StringReader(KAFKA_SETTINGS));
    settings.setProperty("node.id", Integer.toString(index));
    settings.setProperty(
        "listeners", "SSL://" + addresses.get(index) + ",CONTROLLER://" + controllers.get(index));
    settings.setProperty(
        "controller.quorum.voters",
        IntStream.range(0, setup.copies())
            .mapToObj(id -> id + "@" + controllers.get(id))
            .collect(Collectors.joining(",")));
    settings.setProperty("log.dirs", data.toString());
    settings.setProperty("ssl.keystore.location", credentials.keyStore().toString());
    settings.setProperty("ssl.keystore.password", TlsCredentials.PASSWORD);
    settings.setProperty("ssl.truststore.location", credentials.certificate().toString());
    settings.setProperty("offsets.topic.replication.factor", Integer.toString(setup.copies()));
    settings.setProperty("min.insync.replicas", Integer.toString(setup.quorum()));
    if (setup.syncs()) {
      settings.setProperty("log.flush.interval.messages", "1");
    }
    return settings;
  }

  private static ProcessBuilder kafka(List<String> options, String... program) throws IOException {
    var command = new ArrayList<>(WorkerProcess.plainJava());
    command.addAll(options);
    command.addAll(
        List.of(
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
            "-cp",
            kafkaJars() + File.separator + "*"));
    command.addAll(List.of(program));
    return new ProcessBuilder(command);
  }

  /** Returns the addresses for clients. */
  List<String> addresses() {
    return List.copyOf(addresses);
  }

  /** Returns the CPU time that all servers have used so far, in seconds. */
  double cpuSeconds() {
    return servers.stream().mapToDouble(ChildProcess::cpuSeconds).sum();
  }

  @Override
  public void close() {
    servers.forEach(ChildProcess::close);
  }
}
