package io.kaiku.compat.probe;

import io.kaiku.harness.ChildProcess;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;

/**
 * Runs a Kafka broker with a file of settings until the standard input ends. It uses reflection,
 * because the broker is only a dependency of the tests and of {@code run --record}.
 */
public final class KafkaServer {
  private KafkaServer() {}

  public static void main(String[] args) throws Exception {
    Thread.ofPlatform()
        .daemon()
        .start(
            () -> {
              try {
                ChildProcess.exitWithParent();
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            });
    String[] format = {
      "format", "--ignore-formatted", "-t", "kaiku-compat-cluster-A", "-c", args[0]
    };
    Class.forName("kafka.tools.StorageTool")
        .getMethod("execute", String[].class, PrintStream.class)
        .invoke(null, format, System.out);
    Class.forName("kafka.Kafka").getMethod("main", String[].class).invoke(null, (Object) args);
  }
}
