package io.kaiku.app.bridge;

import io.kaiku.app.admin.AdminService;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kafka.KafkaBridge;
import io.kaiku.kafka.KafkaBridgeBuilder;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.PropertiesFile;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code kaiku bridge}: runs a {@link KafkaBridge} in one direction or both. */
@Command(
    name = "bridge",
    description = "Copy a durable topic to or from Kafka, at least once.",
    footer = {
      "",
      "Example: kaiku bridge erp orders --to-kafka --kafka kafka-1:9092 --seed keeper-1:4001"
    })
public final class BridgeCommand implements Callable<Integer> {

  @Parameters(
      index = "0",
      paramLabel = "NAME",
      description = "The name of the bridge's subscription and of its Kafka consumer group.")
  private String name = "";

  @Parameters(index = "1", paramLabel = "TOPIC", description = "The durable topic.")
  private String topic = "";

  @Option(names = "--to-kafka", description = "Copy the durable topic to Kafka.")
  private boolean toKafka;

  @Option(names = "--from-kafka", description = "Copy the Kafka topic to the durable topic.")
  private boolean fromKafka;

  @Option(
      names = "--kafka",
      paramLabel = "HOST:PORT,...",
      description = "Kafka's bootstrap servers (default: those in --kafka-config).")
  private @Nullable String servers;

  @Option(
      names = "--kafka-topic",
      paramLabel = "NAME",
      description = "The Kafka topic (default: TOPIC).")
  private @Nullable String kafkaTopic;

  @Option(
      names = "--kafka-config",
      paramLabel = "FILE",
      description = "File with properties for the Kafka clients, such as those of TLS and SASL.")
  private @Nullable Path kafkaConfig;

  @Option(
      names = "--skip-rejected",
      description = "Report and skip a Kafka record that cannot be an event (default: exit).")
  private boolean skipsRejected;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final AdminService admin = new AdminService();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() throws ExecutionException, InterruptedException {
    if (!toKafka && !fromKafka) {
      throw new CommandException(ExitCode.USAGE, "specify --to-kafka, --from-kafka or both");
    }
    Properties properties = kafkaProperties();
    Output output = outputOptions.output();
    List<KafkaBridge> bridges = new CopyOnWriteArrayList<>();
    Runnable closeBridges = () -> bridges.forEach(KafkaBridge::close);
    // The JVM must wait for the last commit.
    Runtime.getRuntime().addShutdownHook(new Thread(closeBridges, "kaiku-bridge-shutdown"));
    admin.prepare();
    try (admin;
        var live = CommandPeer.start(options.builder(CommandPeer.ALL_INTERFACES))) {
      Peer peer = live.peer();
      boolean hasSeeds = options.hasSeeds();
      admin.start(live, () -> hasSeeds, TreeMap::new, () -> settingsOf(peer));
      KafkaBridgeBuilder builder =
          KafkaBridge.builder(EventBus.of(peer), name, topic)
              .kafkaTopic(kafkaTopic == null ? topic : kafkaTopic)
              .properties(properties)
              .onMissed(
                  count -> printForJson(output, JsonFields.event("missed").put("count", count)))
              .onRejected((record, reason) -> onRejected(record, reason, output));
      if (toKafka) {
        bridges.add(builder.startToKafka());
      }
      if (fromKafka) {
        bridges.add(builder.startFromKafka());
      }
      live.announce(output, true);
      admin.announce(output);
      CompletableFuture.anyOf(
              bridges.stream()
                  .map(bridge -> bridge.ended().toCompletableFuture())
                  .toArray(CompletableFuture<?>[]::new))
          .get();
      return ExitCode.OK;
    }
  }

  private Properties kafkaProperties() {
    Properties properties = kafkaConfig == null ? new Properties() : readProperties(kafkaConfig);
    if (servers != null) {
      properties.setProperty("bootstrap.servers", servers);
    } else if (!properties.containsKey("bootstrap.servers")) {
      throw new CommandException(ExitCode.USAGE, "specify a broker with --kafka HOST:PORT");
    }
    return properties;
  }

  static Properties readProperties(Path file) {
    try {
      return PropertiesFile.read(Files.newInputStream(file));
    } catch (IOException | IllegalArgumentException e) {
      throw new CommandException(
          ExitCode.USAGE, "cannot read " + file + ": " + Causes.reason(e) + " (--kafka-config)", e);
    }
  }

  private void onRejected(ConsumerRecord<?, ?> record, String reason, Output output) {
    if (!skipsRejected) {
      throw new CommandException(ExitCode.FAILED, reason + "; use --skip-rejected to go on");
    }
    printForJson(
        output,
        JsonFields.event("rejected")
            .put("partition", record.partition())
            .put("offset", record.offset())
            .put("reason", reason));
  }

  /** Prints no text, because the bridge logs the same. */
  private static void printForJson(Output output, JsonFields fields) {
    output.event(fields, () -> "");
  }

  private static List<String> settingsOf(Peer peer) {
    return peer.settings().entrySet().stream()
        .map(setting -> setting.getKey() + " = " + setting.getValue())
        .toList();
  }
}
