package io.kaiku.lab.bench;

import io.kaiku.lab.bench.router.RouterBenchmark;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The {@code kaiku bench} command, whose subcommands are the benchmarks. */
@Command(
    name = "bench",
    description = "Run a benchmark on this machine.",
    subcommands = {
      SuiteCommand.class,
      BenchmarkWorkloads.Noise.class,
      BenchmarkWorkloads.Tls.class,
      BenchmarkWorkloads.Quic.class,
      BenchmarkWorkloads.Wan.class,
      BenchmarkWorkloads.Many.class,
      BenchmarkWorkloads.Handshake.class,
      BenchmarkWorkloads.Request.class,
      GossipBenchmark.class,
      RouterBenchmark.class,
      BenchmarkWorkloads.Dht.class,
      BenchmarkWorkloads.Idle.class,
      StartupBenchmark.class,
      PublishBenchmark.class,
      BusBenchmark.class,
      DurableBenchmark.class,
      TableBenchmark.class,
      RpcBenchmark.class,
      SoakBenchmark.class,
      ClusterBenchmark.class,
      BenchmarkWorkloads.Resume.class,
      BenchmarkWorkloads.Paid.class
    })
public final class BenchCommand implements Runnable {
  @Spec private CommandSpec spec = CommandSpec.create();

  /** Reports the missing subcommand as a usage error. */
  @Override
  public void run() {
    throw new ParameterException(
        spec.commandLine(),
        "specify a benchmark: " + String.join(", ", spec.subcommands().keySet()));
  }
}
