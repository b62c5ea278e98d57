package io.kaiku.lab.bench;

import io.kaiku.lab.bench.cluster.ClusterBenchmark;
import io.kaiku.lab.bench.durable.DurableBenchmark;
import io.kaiku.lab.bench.durable.TableBenchmark;
import io.kaiku.lab.bench.libp2p.GossipBenchmark;
import io.kaiku.lab.bench.libp2p.PeerWorkloads;
import io.kaiku.lab.bench.libp2p.PublishBenchmark;
import io.kaiku.lab.bench.router.RouterBenchmark;
import io.kaiku.lab.bench.suite.SuiteCommand;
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
      PeerWorkloads.Noise.class,
      PeerWorkloads.Tls.class,
      PeerWorkloads.Quic.class,
      PeerWorkloads.Wan.class,
      PeerWorkloads.Many.class,
      PeerWorkloads.Handshake.class,
      PeerWorkloads.Request.class,
      GossipBenchmark.class,
      RouterBenchmark.class,
      PeerWorkloads.Dht.class,
      PeerWorkloads.Idle.class,
      StartupBenchmark.class,
      PublishBenchmark.class,
      BusBenchmark.class,
      DurableBenchmark.class,
      TableBenchmark.class,
      RpcBenchmark.class,
      SoakBenchmark.class,
      ClusterBenchmark.class,
      PeerWorkloads.Resume.class,
      PeerWorkloads.Paid.class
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
