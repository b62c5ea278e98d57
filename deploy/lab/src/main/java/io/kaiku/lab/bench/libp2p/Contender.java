package io.kaiku.lab.bench.libp2p;

import io.kaiku.app.cli.ChildJvm;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.WorkerProcess;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * An implementation that a {@link PeerBenchmark} measures: a build of Kaiku, another libp2p
 * implementation, or plain Netty. Its processes execute the commands that they read from stdin, as
 * {@link WorkerCommand} does.
 *
 * @param command the command line that starts one of its processes
 */
public record Contender(String name, List<String> command) {
  public static final String KAIKU = ResultTable.KAIKU;

  /** Another build of Kaiku; see {@link Baseline}. */
  public static final String BASELINE = "baseline";

  /**
   * Plain Netty without libp2p. It is a reference for what the hardware can do, not a competitor.
   */
  public static final String FLOOR = "floor";

  /**
   * Kaiku's connection limit in benchmarks. It exceeds what any workload needs, because the other
   * implementations run without a connection limit.
   */
  private static final int MAX_CONNECTIONS = 100_000;

  private static final String LIMIT = "-Dkaiku.swarm.limits.system.connections.";
  private static final String QUIC_LOOPBACK = "/ip4/127.0.0.1/udp/0/quic-v1";

  static Contender kaiku() {
    return of(KAIKU, "noise");
  }

  /**
   * Returns Kaiku without Kamon, for a process that hosts thousands of peers. Kamon would sample
   * dozens of gauges per peer every second.
   */
  static Contender kaikuWithoutMetrics() {
    String classPath = System.getProperty("java.class.path");
    String without =
        Stream.of(classPath.split(File.pathSeparator))
            .filter(jar -> !Path.of(jar).getFileName().toString().startsWith("kamon-"))
            .collect(Collectors.joining(File.pathSeparator));
    return kaiku().withClassPath(KAIKU, without);
  }

  /** Returns a JVM contender that differs from this one in its name and class path. */
  Contender withClassPath(String newName, String classPath) {
    var changed = new ArrayList<>(command);
    changed.set(changed.indexOf("-cp") + 1, classPath);
    return new Contender(newName, changed);
  }

  /** Returns this JVM contender without the AOT or CDS cache that it inherits from this process. */
  Contender withoutClassCache() {
    return new Contender(
        name,
        command.stream()
            .filter(option -> !option.matches("-XX:(AOTCache|SharedArchiveFile)=.*"))
            .toList());
  }

  /**
   * Returns a contender by name, building the peer in {@code deploy/interop} if necessary.
   *
   * @param transport {@code noise} or {@code tls} over TCP, or {@code quic}
   */
  static Contender of(String name, String transport) {
    String security = transport.equals("tls") ? "tls" : "noise";
    String listen = transport.equals("quic") ? QUIC_LOOPBACK : CommandPeer.LOOPBACK;
    if (name.equals(KAIKU)) {
      // A baseline gets the same command line, so it must use names that the baseline accepts.
      return new Contender(
          name,
          ChildJvm.command(
              List.of(
                  "-Dkaiku.netty.security.0=" + security,
                  LIMIT + "inbound=" + MAX_CONNECTIONS,
                  LIMIT + "total=" + MAX_CONNECTIONS),
              List.of("bench-worker", "--json", "--listen", listen)));
    }
    if (name.equals(FLOOR)) {
      return new Contender(
          name, ChildJvm.command(List.of(), List.of("bench-floor", transport, "--json")));
    }
    String program = build(name).toString();
    return new Contender(
        name, List.of(program, name, "bench", "--security", security, "--listen", listen));
  }

  /** Builds the peer of another libp2p implementation and returns the script that runs it. */
  private static Path build(String name) {
    Path interop = Path.of(System.getProperty("kaiku.launcher", "")).resolveSibling("interop");
    if (!Files.isExecutable(interop.resolve("build"))) {
      throw new CommandException(
          ExitCode.USAGE,
          "--against needs the peers in deploy/interop; run deploy/kaiku from a source checkout");
    }
    System.err.println("kaiku: building the " + name + " peer, which takes minutes the first time");
    try {
      int exitCode =
          new ProcessBuilder(interop.resolve("build").toString(), "--bench", name)
              .inheritIO()
              .redirectOutput(ProcessBuilder.Redirect.appendTo(Path.of("/dev/stderr").toFile()))
              .start()
              .waitFor();
      if (exitCode != 0) {
        throw new CommandException(ExitCode.FAILED, "failed to build the " + name + " peer");
      }
    } catch (IOException e) {
      throw new CommandException(ExitCode.FAILED, "failed to build the " + name + " peer", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return interop.resolve("peer");
  }

  /**
   * Starts a process and waits until it is ready.
   *
   * @param index the index of the process, which selects its core
   */
  WorkerProcess start(CpuAffinity cores, int index) throws IOException {
    return WorkerProcess.start(cores.prefix(index), command);
  }
}
