package io.kaiku.lab.bench.durable;

import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.RepeatedBenchmark;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.store.Setup;
import io.kaiku.lab.bench.store.TopicSet;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/** Compares tables with the key-value store of NATS. */
@Command(
    name = "table",
    description =
        "Writes of 200 bytes to a table, the loading of a view, and the latency of a change and of"
            + " get. Keepers have a heap of 512 MiB.")
public final class TableBenchmark extends RepeatedBenchmark {
  private static final Map<Metric, Double> TARGETS =
      Map.of(TableRun.WRITES, 2.0, TableRun.LOAD, 2.0, TableRun.CHANGE, 0.7, TableRun.GET, 0.5);

  private final Supplier<List<String>> against =
      options
          .choices("--against", "", List.of("nats"))
          .help(
              "Also measure NATS, with TLS and the same syncs. On first use, it is built with Go");
  private final Supplier<List<String>> only =
      options
          .choices("--only", "speed", List.of("speed", "scale", "contention"))
          .help(
              "The workloads to run. Two have no rival: scale writes each key eleven times and"
                  + " kills a keeper, and contention kills the leader while eight processes add to"
                  + " a counter, and checks their history");
  private final Supplier<String> copies =
      options.choice("--copies", "3", List.of("1", "3")).help("Servers that store each key");
  private final Supplier<Integer> keys =
      options.number("--keys", 1_000_000, 1_000, 1_000_000).help("Keys");
  private final Supplier<Integer> seconds =
      options
          .seconds("--seconds", 20, 1, 600)
          .help("Duration of the writes. Each latency takes half of it");
  private final Supplier<Integer> warmUpS =
      options
          .seconds("--warm-up", 20, 0, 600)
          .help("Warm-up in the same manner. It writes each key at least once");
  private final Supplier<Path> directory = options.directory();
  private final Supplier<List<String>> jvmOptions =
      options.jvmOptions(
          "An option for the JVMs of all clients and keepers; repeatable. {name} in it is replaced"
              + " with the name of each");

  private record TableCase(String title) implements BenchCase {
    @Override
    public OptionalDouble target(Metric metric, String rival) {
      return Stream.ofNullable(TARGETS.get(metric)).mapToDouble(Double::doubleValue).findAny();
    }
  }

  @Override
  protected void run() throws IOException, GeneralSecurityException {
    TlsCredentials credentials = prepare(against.get(), BenchDirectory.createIn(directory.get()));
    var settings =
        new StoreRun.Settings(
            new TopicSet(1, 0),
            StoreRun.WINDOW_MIB,
            0,
            false,
            KeeperLayout.HOME,
            StoreRun.keeperJvm(512, false),
            jvmOptions.get());
    repeat(
        warmUpS.get(),
        warmUp -> {
          for (String name : only.get()) {
            var workload = new TableCase(name);
            var systems = new ArrayList<>(List.of(ResultTable.KAIKU));
            systems.addAll(name.equals("speed") ? against.get() : List.of());
            compareInSequence(
                workload,
                systems,
                List.of(new BenchTrial.Round(workload, seconds.get())),
                system ->
                    new TableRun(
                        Setup.of(system, Integer.parseInt(copies.get())),
                        settings,
                        credentials,
                        keys.get(),
                        warmUp));
          }
        });
  }

  @Override
  protected void addConditions(Map<String, Object> conditions) throws IOException {
    super.addConditions(conditions);
    conditions.put("copies", Integer.valueOf(copies.get()));
    conditions.put("fileSystem", Files.getFileStore(directory.get()).type());
    conditions.put("natsServer", NatsServer.VERSION);
  }
}
