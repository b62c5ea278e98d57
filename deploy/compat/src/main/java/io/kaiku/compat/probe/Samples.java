package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.print;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/**
 * Writes or reads a sample of each format that releases from 1.0.0 on store.
 *
 * <p>Arguments: {@code write} or {@code read}, a directory, and the JDBC URL of a PostgreSQL
 * database. Reading uses the data as an application would, and so changes it. It prints {@code time
 * INSTANT}, and a line {@code found …} for each item. These lines depend only on the data, although
 * their order varies.
 */
public final class Samples {
  /** The data of one feature. */
  interface Sample {
    void write() throws Exception;

    void read() throws Exception;
  }

  private Samples() {}

  public static void main(String[] args) throws Exception {
    print("time", Instant.now());
    Path root = Path.of(args[1]);
    List<Sample> samples =
        List.of(
            new KeeperSample(Files.createDirectories(root.resolve("keepers")), args[2]),
            new TransactionSample(Files.createDirectories(root.resolve("transactions")), args[2]),
            new LeafSample(Files.createDirectories(root.resolve("leaf"))),
            new PersonaSample(Files.createDirectories(root.resolve("personas"))),
            new RecordSample(Files.createDirectories(root.resolve("records"))),
            new TelemetrySample(Files.createDirectories(root.resolve("telemetry"))));
    for (Sample sample : samples) {
      if (args[0].equals("write")) {
        sample.write();
      } else {
        sample.read();
      }
    }
  }

  static void found(Object... values) {
    print("found", values);
  }
}
