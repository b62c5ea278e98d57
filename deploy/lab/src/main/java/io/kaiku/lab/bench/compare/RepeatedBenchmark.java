package io.kaiku.lab.bench.compare;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Mixin;

/** A benchmark that compares Kaiku with other brokers in several runs, each with new processes. */
public abstract class RepeatedBenchmark extends Benchmark {
  @Mixin private final Runner runner = options.include(new Runner());

  /** Measures each system once in each workload, for each of the runs. */
  protected final void repeat(int warmUpS, Runner.Pass pass) throws IOException {
    runner.run(table, warmUpS, pass);
  }

  /**
   * Fails before the first run if the client of a rival is missing. Builds the NATS server if it is
   * needed, and creates the rivals' credentials in a directory.
   */
  protected static TlsCredentials prepare(List<String> rivals, Path directory)
      throws IOException, GeneralSecurityException {
    for (String rival : rivals) {
      var unused = WorkerClassPath.withRival("", rival);
    }
    if (rivals.contains("nats")) {
      NatsServer.build();
    }
    var credentials = new TlsCredentials(directory);
    if (!rivals.isEmpty()) {
      credentials.generate();
    }
    return credentials;
  }

  @Override
  protected boolean survivesFailures() {
    return true;
  }

  @Override
  protected void addConditions(Map<String, Object> conditions) throws IOException {
    conditions.put("longWarmUpSeconds", runner.longWarmUpS());
  }

  @Override
  protected void addResults(JsonFields json) {
    json.put("measurements", table.json()).put("failures", table.failures());
  }
}
