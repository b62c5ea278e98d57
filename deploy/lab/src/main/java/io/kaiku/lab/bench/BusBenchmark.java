package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.bus.BusOptions;
import io.kaiku.lab.bench.bus.BusWorkload;
import io.kaiku.lab.bench.bus.BusWorkload.Kind;
import io.kaiku.lab.bench.bus.ZenohWorker;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.RepeatedBenchmark;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.compare.Turns;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.Payload;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/** Compares the event bus with NATS, Zenoh and Pekko's Distributed Publish Subscribe. */
@Command(
    name = "bus",
    description =
        "Throughput and latency of a default EventBus, from one publisher process to subscriber"
            + " processes. A run in which an event is missed, duplicated or reordered has no"
            + " result.")
final class BusBenchmark extends RepeatedBenchmark {
  /** The largest payload, which fits into a frame of Pekko with its default settings. */
  private static final int MAX_BYTES = 128 << 10;

  private final Supplier<List<String>> against =
      options
          .choices("--against", "", List.of("nats", "pekko", "zenoh"))
          .help(
              "Also measure these systems, with TLS. On first use, NATS is built with Go, and Zenoh"
                  + " with Cargo");
  private final Supplier<List<Integer>> sizes =
      options
          .numbers("--bytes", "128,1024,16384", Payload.MIN_BYTES, MAX_BYTES)
          .help("Event sizes for throughput");
  private final Supplier<List<Integer>> subscriberCounts =
      options.numbers("--subscribers", "1,4", 1, 16).help("Numbers of subscribers");
  private final Supplier<String> only =
      options
          .choice("--only", "", List.of("throughput", "latency"))
          .help("Measure only throughput, or only the latency of events of 128 bytes");
  private final BusOptions bus = options.include(new BusOptions());
  private final ObserverOption observer = options.include(new ObserverOption());

  @Override
  protected void run() throws IOException, GeneralSecurityException {
    List<String> rivals = against.get();
    checkCombinations(rivals, bus.traffic());
    TlsCredentials credentials = prepare(rivals, BenchDirectory.create());
    if (rivals.contains("zenoh")) {
      ZenohWorker.build();
    }
    List<String> systems = Stream.concat(Stream.of(ResultTable.KAIKU), rivals.stream()).toList();
    int seconds = bus.seconds.get();
    repeat(
        bus.warmUpS.get(),
        warmUpS -> {
          for (BusWorkload workload : workloads()) {
            Starter starter =
                system -> new BusRun(system, workload, bus, observer, warmUpS, credentials, table);
            if (bus.traffic().border()) {
              compare(workload, systems, Turns.slices(workload, seconds), starter);
            } else {
              compareInSequence(
                  workload, systems, List.of(new BenchTrial.Round(workload, seconds)), starter);
            }
          }
        });
  }

  private void checkCombinations(List<String> rivals, BusWorkload.Traffic traffic) {
    boolean isDelayed = traffic.roundTripMs() > 0;
    boolean awaits = traffic.awaiting() > 0;
    boolean onlyThroughput = only.get().equals("throughput");
    observer.check(!rivals.isEmpty() || traffic.border(), bus.seconds.get());
    options.require(!observer.isSet() || onlyThroughput, "--observer needs --only throughput");
    options.require(
        onlyThroughput || System.getProperty("os.name").equals("Linux"),
        "latency is measured only on Linux, where processes share a monotonic clock; use --only"
            + " throughput");
    options.require(
        Collections.min(subscriberCounts.get()) + 1 >= traffic.dataCentres(),
        "each of the --data-centres needs a process, so raise --subscribers");
    options.require(
        !rivals.contains("pekko") || !(isDelayed || awaits),
        "Pekko cannot be measured with --round-trip-ms or --awaiting");
    options.require(
        rivals.isEmpty() || !(isDelayed && awaits),
        "--awaiting with --round-trip-ms has no rival, because a broker acknowledges before the"
            + " delay");
    options.require(
        !rivals.contains("zenoh") || !awaits,
        "Zenoh cannot be measured with --awaiting, because it acknowledges no event");
    options.require(
        (traffic.dataCentres() == 1 && !traffic.border())
            || rivals.stream().allMatch("nats"::equals),
        "with --data-centres or --border, the only rival is nats");
  }

  private List<BusWorkload> workloads() {
    var workloads = new ArrayList<BusWorkload>();
    for (int subscribers : subscriberCounts.get()) {
      for (int bytes : sizes.get()) {
        workloads.add(new BusWorkload(Kind.THROUGHPUT, bytes, subscribers, bus.traffic()));
      }
      workloads.add(
          new BusWorkload(Kind.LATENCY, BusWorkload.LATENCY_BYTES, subscribers, bus.traffic()));
    }
    workloads.removeIf(
        workload -> !only.get().isEmpty() && !only.get().equals(workload.kind().label()));
    return workloads;
  }

  @Override
  protected void addConditions(Map<String, Object> conditions) throws IOException {
    super.addConditions(conditions);
    conditions.put("content", bus.content().label());
    if (against.get().contains("nats")) {
      conditions.put("natsServer", NatsServer.VERSION);
    }
    if (against.get().contains("zenoh")) {
      conditions.put("zenoh", ZenohWorker.VERSION);
    }
  }

  @Override
  protected void addResults(JsonFields json) {
    addResults(json, table, workloads());
    super.addResults(json);
  }

  static void addResults(JsonFields json, ResultTable table, List<BusWorkload> workloads) {
    var all = new ArrayList<JsonFields>();
    var verdicts = new ArrayList<Boolean>();
    for (BusWorkload workload : workloads) {
      var contenders = JsonFields.document();
      table
          .systems(workload)
          .forEach(system -> contenders.put(system, json(table, workload, system)));
      var ratios = new ArrayList<JsonFields>();
      for (Metric metric : workload.metrics()) {
        for (ResultTable.Ratio ratio : table.row(workload, metric).ratios()) {
          var fields =
              JsonFields.document().put("figure", metric.name()).put("rival", ratio.rival());
          ratio.value().ifPresent(value -> fields.put("ratio", value));
          if (ratio.target().isPresent()) {
            fields.put("target", ratio.target().getAsDouble()).put("met", ratio.isMet());
            verdicts.add(ratio.isMet());
          }
          ratios.add(fields);
        }
      }
      all.add(
          JsonFields.document()
              .put("kind", workload.kind().label())
              .put("bytes", workload.bytes())
              .put("subscribers", workload.subscribers())
              .put("contenders", contenders)
              .put("ratios", ratios));
    }
    json.put("workloads", all);
    if (!verdicts.isEmpty()) {
      json.put("targetsMet", !verdicts.contains(false));
    }
  }

  /** Returns the medians and the delivery faults of a system, or else its error. */
  private static JsonFields json(ResultTable table, BusWorkload workload, String system) {
    var json = JsonFields.document();
    Map<String, Object> notes = table.notes(workload, system);
    notes.forEach(json::put);
    Optional<String> failure = table.failure(workload, system);
    if (failure.isPresent()) {
      return notes.isEmpty() ? json.put("error", failure.get()) : json;
    }
    Map<Metric, String> roles =
        Map.of(
            BusWorkload.SENDER_CPU,
            "publisher",
            BusWorkload.RECEIVERS_CPU,
            "subscribers",
            BusWorkload.BORDERS_CPU,
            system.equals("nats") ? "broker" : "borders");
    var cpu = JsonFields.document();
    for (var row : table.rows(workload)) {
      String role = roles.get(row.metric());
      row.median(system)
          .ifPresent(
              median ->
                  (role == null ? json : cpu)
                      .put(
                          role == null ? row.metric().name() : role, SampleSeries.rounded(median)));
    }
    // The times of the roles replace their sum.
    return json.put(Metric.CPU.name(), cpu);
  }
}
