package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.print;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/**
 * Writes or reads samples of the formats that releases from 1.0.0 on store.
 *
 * <p>Arguments: a directory, the JDBC URL of a PostgreSQL database, and the class path of a {@link
 * KafkaServer}. It prints {@code time INSTANT}, and executes the lines {@code write NAME} and
 * {@code read NAME}. Reading uses the data as an application would, and so changes it. It prints a
 * line {@code found …} for each item. These lines depend only on the data, although their order
 * varies.
 */
public final class Samples {
  /** The samples that a new release records. */
  public static final List<String> NAMES =
      List.of(
          "borders",
          "codecs",
          "group",
          "kafka",
          "keepers",
          "leaf",
          "lone-keeper",
          "nats",
          "personas",
          "policy",
          "records",
          "retention",
          "sites",
          "telemetry",
          "transactions");

  /** The data of one feature. */
  interface Sample {
    void write() throws Exception;

    void read() throws Exception;
  }

  private Samples() {}

  public static void main(String[] args) {
    print("time", Instant.now());
    Probes.executeLines(
        words -> {
          String name = words.get(1);
          Sample sample =
              named(name, Files.createDirectories(Path.of(args[0], name)), args[1], args[2]);
          if (words.getFirst().equals("write")) {
            sample.write();
          } else {
            sample.read();
          }
        });
  }

  private static Sample named(String name, Path directory, String database, String broker) {
    return switch (name) {
      case "keepers" -> new KeeperSample(directory, database);
      case "transactions" -> new TransactionSample(directory, database);
      case "leaf" -> new LeafSample(directory);
      case "personas" -> new PersonaSample(directory);
      case "records" -> new RecordSample(directory);
      case "telemetry" -> new TelemetrySample(directory);
      case "lone-keeper" -> new LoneKeeperSample(directory, database);
      case "group" -> new GroupSample(directory);
      case "policy" -> new PolicySample(directory);
      case "kafka" -> new KafkaSample(directory, broker);
      case "sites" -> new SiteSample(directory);
      case "borders" -> new BorderSample(directory);
      case "nats" -> new NatsSample(directory);
      case "codecs" -> new CodecSample(directory);
      case "retention" -> new RetentionSample(directory);
      default -> throw new IllegalArgumentException("unknown sample: " + name);
    };
  }

  static void found(Object... values) {
    print("found", values);
  }
}
