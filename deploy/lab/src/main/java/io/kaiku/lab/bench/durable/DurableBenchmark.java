package io.kaiku.lab.bench.durable;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.RepeatedBenchmark;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.store.Setup;
import java.io.IOException;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/** Compares durable topics with JetStream and with Kafka. */
@Command(
    name = "durable",
    description =
        "Acknowledged events of 1 KiB on a durable topic, a subscriber's catch-up, a concurrent"
            + " handler, and a keeper's restart. All events are read back, and a run in which one"
            + " is missed, duplicated or reordered has no result.")
public final class DurableBenchmark extends RepeatedBenchmark {
  private final Supplier<List<String>> against =
      options
          .choices("--against", "", List.of("nats", "kafka"))
          .help(
              "Also measure these systems, with TLS. On first use, NATS is built with Go, and Kafka"
                  + " is downloaded with Maven");
  private final Supplier<List<String>> rivalSync =
      options
          .choices("--rival-sync", "always,default", List.of("always", "default"))
          .help(
              "Whether the rivals sync before they acknowledge, or keep their default of not doing"
                  + " so");
  private final Supplier<List<String>> copies =
      options
          .choices("--copies", "1,3", List.of("1", "3"))
          .help("Numbers of servers that store each event");
  private final Supplier<List<String>> only =
      options
          .choices(
              "--only",
              "throughput,latency,catch-up,concurrent,restart",
              Stream.of(DurableWorkload.values()).map(DurableWorkload::label).toList())
          .help(
              "The workloads to run; concurrent and restart have no rivals, and restart has one"
                  + " keeper. Four more have three keepers and no rivals: leader-site and"
                  + " other-site count the round trips of an acknowledgement across three data"
                  + " centres, idle measures what 1,000 unused topics cost a keeper, and"
                  + " idle-consumers what a consumer of each costs in ten processes and at the"
                  + " keepers");
  private final DurableOptions durable = options.include(new DurableOptions());

  @Override
  protected void run() throws IOException, GeneralSecurityException {
    options.require(
        against.get().isEmpty() || durable.roundTripMs.get() == 0,
        "--round-trip-ms measures only Kaiku; leave out --against");
    List<DurableSeries> cases = cases();
    List<String> rivals = hasRivals(cases.getFirst()) ? against.get() : List.of();
    TlsCredentials credentials = prepare(rivals, BenchDirectory.createIn(durable.directory.get()));
    if (rivals.contains("kafka")) {
      RivalCluster.kafkaJars();
    }
    var systems = new ArrayList<>(List.of(ResultTable.KAIKU));
    for (String sync : rivalSync.get()) {
      rivals.forEach(rival -> systems.add(sync.equals("always") ? rival : rival + Setup.UNSYNCED));
    }
    repeat(
        durable.warmUpS.get(),
        warmUpS -> {
          for (DurableSeries each : cases) {
            compareInSequence(
                each,
                hasRivals(each) ? systems : List.of(ResultTable.KAIKU),
                BenchTrial.Round.repeat(each, 1),
                system ->
                    new DurableRun(
                        Setup.of(system, each.copies()),
                        each.workloads(),
                        durable,
                        warmUpS,
                        credentials));
          }
        });
  }

  private static boolean hasRivals(DurableSeries each) {
    return each.workloads().stream().anyMatch(DurableWorkload::hasRivals);
  }

  private List<Integer> counts() {
    return copies.get().stream().map(Integer::valueOf).toList();
  }

  /** Returns the selected cases, beginning with those that have rivals. */
  private List<DurableSeries> cases() {
    Set<DurableWorkload> selected = EnumSet.allOf(DurableWorkload.class);
    selected.removeIf(workload -> !only.get().contains(workload.label()));
    Set<DurableWorkload> shared = EnumSet.copyOf(selected);
    shared.removeIf(workload -> !workload.hasRivals());
    var cases = new LinkedHashSet<DurableSeries>();
    for (DurableWorkload workload : selected) {
      List<Integer> counts =
          switch (workload) {
            case THROUGHPUT, LATENCY, CATCH_UP, CONCURRENT -> counts();
            case RESTART -> List.of(1);
            case LEADER_SITE, OTHER_SITE, IDLE, IDLE_CONSUMERS -> List.of(3);
          };
      for (int count : counts) {
        cases.add(
            new DurableSeries(
                count,
                workload.hasRivals() ? shared : Set.of(workload),
                durable.hasDefaultHandler()));
      }
    }
    return List.copyOf(cases);
  }

  @Override
  protected void addConditions(Map<String, Object> conditions) throws IOException {
    super.addConditions(conditions);
    conditions.put("copies", counts());
    conditions.put("sitesRoundTripMs", durable.roundTripMsOf(DurableWorkload.LEADER_SITE));
    // On tmpfs, a sync does nothing.
    conditions.put("fileSystem", Files.getFileStore(durable.directory.get()).type());
    conditions.put("natsServer", NatsServer.VERSION);
    conditions.put("kafkaBroker", RivalCluster.KAFKA_VERSION);
    if (!against.get().isEmpty() && rivalSync.get().contains("default")) {
      conditions.put(
          "note",
          "with their default settings, the rivals acknowledge events that they have not synced");
    }
  }

  @Override
  protected void addResults(JsonFields json) {
    json.put("figures", table.rows().stream().map(DurableBenchmark::json).toList());
    super.addResults(json);
  }

  static JsonFields json(ResultTable.Row row) {
    var json =
        JsonFields.document()
            .put("copies", ((DurableSeries) row.workload()).copies())
            .put("figure", row.metric().name());
    row.samples()
        .forEach((system, series) -> json.put(system, SampleSeries.rounded(series.median())));
    row.toBest(rival -> true)
        .ifPresent(
            best -> {
              boolean meetsAll =
                  row.ratios().stream().allMatch(ratio -> ratio.value().isEmpty() || ratio.isMet());
              json.put("ratio", best.value().orElseThrow());
              best.target().ifPresent(target -> json.put("target", target).put("met", meetsAll));
            });
    row.workload()
        .bound(row.metric())
        .ifPresent(
            bound -> {
              if (row.metric().higherIsBetter()) {
                json.put("minimum", Math.round(bound));
              } else {
                json.put("maximum", bound);
              }
              json.put("met", row.meets(bound));
            });
    return json;
  }
}
