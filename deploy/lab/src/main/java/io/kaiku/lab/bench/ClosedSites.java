package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ChildJvm;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.FreePorts;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import io.kaiku.trust.NetworkDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * The sites {@code dc0} and {@code dc1} of {@code --border}. Each has one border node or one NATS
 * gateway, which announces the address of a {@link DelayProxy} to the other site. Only the link
 * between these two processes is therefore delayed. Kaiku's network is closed: each process has a
 * ticket, and each service an observer.
 */
final class ClosedSites implements AutoCloseable {
  private static final String TCP = "/ip4/127.0.0.1/tcp/";

  private final DelayProxy.EmulatedLink link;
  private final Path directory;
  private final List<Integer> listenPorts = new ArrayList<>();
  private final List<Integer> proxyPorts = new ArrayList<>();
  private final List<WorkerProcess> borders = new ArrayList<>();
  private final List<NatsServer> gateways = new ArrayList<>();

  /** Creates sites without processes, whose tickets will be kept in a directory. */
  ClosedSites(DelayProxy.EmulatedLink link, Path directory) {
    this.link = link;
    this.directory = directory;
  }

  /** Returns the JVM options of a Kaiku service in a site, including its class path. */
  List<String> serviceOptions(String classPath) throws IOException {
    return List.of(
        "-Dkaiku.trust.ticket-file=" + ticket("service"),
        "-D" + ObserverSwitch.PROPERTY + "=" + ObserverSwitch.ALWAYS,
        "-cp",
        WorkerClassPath.withLibrary(classPath, "kamon"));
  }

  private Path ticket(String service) throws IOException {
    Path file = directory.resolve(service + ".ticket");
    return Files.exists(file)
        ? file
        : Files.writeString(
            file, NetworkDirectory.findOrCreate(directory, "bench").ownTicket(service));
  }

  /**
   * Starts {@code kaiku node --border} in each site.
   *
   * @param jvmOptions returns the JVM options for the role {@code border1} or {@code border2}
   */
  void startBorders(Function<String, List<String>> jvmOptions) throws IOException {
    startProxies();
    for (int site = 0; site < 2; site++) {
      var options = new ArrayList<>(jvmOptions.apply("border" + (site + 1)));
      var node = new ArrayList<>(List.of("node", "--border", "--json"));
      node.add("--data-centre=dc" + site);
      node.add("--ticket-file=" + ticket("border"));
      node.add("--listen=" + TCP + listenPorts.get(site));
      node.add("--announce=" + TCP + proxyPorts.get(site));
      if (site > 0) {
        node.add("--seed=" + borderAddress(0, proxyPorts));
      }
      borders.add(WorkerProcess.start(List.of(), ChildJvm.command(options, node)));
    }
  }

  /** Starts a NATS server in each site. */
  void startGateways(TlsCredentials credentials) throws IOException {
    startProxies();
    for (int site = 0; site < 2; site++) {
      gateways.add(
          new NatsServer(credentials, NatsServer.gateway(site, listenPorts.get(site), proxyPorts)));
      var unused = gateways.getLast().url();
    }
  }

  /** Returns the address through which the workers of a site join. */
  String address(int site) {
    return borders.isEmpty() ? gateways.get(site).url() : borderAddress(site, listenPorts);
  }

  /** Returns the CPU time that the border nodes or gateways have used so far, in seconds. */
  double cpuSeconds() {
    return borders.stream().mapToDouble(WorkerProcess::cpuSeconds).sum()
        + gateways.stream().mapToDouble(gateway -> gateway.child().cpuSeconds()).sum();
  }

  /**
   * Fails the run unless its traffic has crossed the border nodes and the delayed link.
   *
   * @param response the last response of the worker that has sent the traffic
   * @param leastBytes the size below which that traffic cannot be compressed
   */
  void requireCrossed(JsonNode response, long leastBytes) {
    if (!borders.isEmpty() && !response.path("onlyCircuits").asBoolean()) {
      throw new CommandException(ExitCode.FAILED, "a connection has bypassed the border nodes");
    }
    if (link.bytes().sum() < leastBytes) {
      throw new CommandException(
          ExitCode.FAILED,
          "the link between the sites has carried only "
              + link.bytes().sum()
              + " of at least "
              + leastBytes
              + " bytes");
    }
  }

  @Override
  public void close() {
    borders.forEach(WorkerProcess::terminate);
    borders.forEach(WorkerProcess::close);
    gateways.forEach(NatsServer::close);
  }

  private void startProxies() throws IOException {

    for (int site = 0; site < 2; site++) {
      listenPorts.add(FreePorts.next());
      String proxy = DelayProxy.start(listenPorts.getLast().toString(), link);
      proxyPorts.add(Integer.valueOf(proxy));
    }
  }

  private String borderAddress(int site, List<Integer> ports) {
    return TCP + ports.get(site) + "/p2p/" + borders.get(site).ready().path("peerId").asText();
  }
}
