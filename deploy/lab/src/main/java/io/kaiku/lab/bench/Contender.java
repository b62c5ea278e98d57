package io.kaiku.lab.bench;

import io.kaiku.app.cli.ChildJvm;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.peer.CommandPeer;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Who takes part in a {@link Benchmark}: we, or a peer on another library. Its processes do the
 * lines of their standard input ({@code deploy/interop/README.md}, "bench").
 *
 * @param command that starts a process of it
 */
record Contender(String name, List<String> command) {
  static final String OURS = "kaiku";

  /** Plain Netty: not somebody to beat, but what the machine leaves room for. */
  static final String FLOOR = "floor";

  /** More than any workload needs: others have no such limit. */
  private static final int MAX_CONNECTIONS = 100_000;

  private static final String LIMIT = "-Dkaiku.swarm.limits.system.connections.";
  private static final String QUIC_LOOPBACK = "/ip4/127.0.0.1/udp/0/quic-v1";

  static Contender ours() {
    return of(OURS, "noise");
  }

  /**
   * We, without Kamon, which samples dozens of numbers of each peer every second: for a process
   * with thousands of them.
   */
  static Contender crowd() {
    String classPath = System.getProperty("java.class.path");
    String without =
        Stream.of(classPath.split(File.pathSeparator))
            .filter(jar -> !Path.of(jar).getFileName().toString().startsWith("kamon-"))
            .collect(Collectors.joining(File.pathSeparator));
    return new Contender(
        OURS,
        ours().command.stream().map(part -> part.equals(classPath) ? without : part).toList());
  }

  /**
   * We, or a peer of {@code deploy/interop}, which is built if it is not.
   *
   * @param transport {@code noise} or {@code tls} over TCP, or {@code quic}
   */
  static Contender of(String name, String transport) {
    String security = transport.equals("tls") ? "tls" : "noise";
    String listen = transport.equals("quic") ? QUIC_LOOPBACK : CommandPeer.LOOPBACK;
    if (name.equals(OURS)) {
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
    String program = built(name).toString();
    return new Contender(
        name, List.of(program, name, "bench", "--security", security, "--listen", listen));
  }

  /** The program that runs foreign peers, with the one of this name built. */
  private static Path built(String name) {
    Path interop = Path.of(System.getProperty("kaiku.launcher", "")).resolveSibling("interop");
    if (!Files.isExecutable(interop.resolve("build"))) {
      throw new CommandException(
          ExitCode.USAGE,
          "--against needs the peers of deploy/interop: run deploy/kaiku from a checkout");
    }
    System.err.println("kaiku: building the " + name + " peer, which takes minutes the first time");
    try {
      int built =
          new ProcessBuilder(interop.resolve("build").toString(), "--bench", name)
              .inheritIO()
              .redirectOutput(ProcessBuilder.Redirect.to(Path.of("/dev/stderr").toFile()))
              .start()
              .waitFor();
      if (built != 0) {
        throw new CommandException(ExitCode.FAILED, "the " + name + " peer could not be built");
      }
    } catch (IOException e) {
      throw new CommandException(ExitCode.FAILED, "the " + name + " peer could not be built", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return interop.resolve("peer");
  }

  /**
   * Starts a process and waits until it is ready.
   *
   * @param number of the process, which chooses its core
   */
  WorkerProcess start(CpuAffinity cores, int number) throws IOException {
    return WorkerProcess.start(cores.prefix(number), command);
  }
}
