package io.kaiku.natlab;

import com.typesafe.config.ConfigUtil;
import io.kaiku.interop.PeerProcess;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.natlab.HostLayout.Host;
import io.kaiku.natlab.SiteCluster.Nodes;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.SignedPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A cluster on a {@link SiteNetwork}, with processes of {@code kaiku node} beside the services. All
 * peers have a certificate and a policy.
 */
abstract class FirewalledCluster extends LabCluster<String> {
  private static final String POLICY =
      """
      node     may serve kaiku.border
      keeper   may keep, manage *
      service  may publish, subscribe *
      service  may consume * as *
      service  may call, serve echo.*
      service  may call, serve Counter
      """;

  final SiteNetwork network;

  /** The options of the JVMs. */
  final List<String> options;

  private final Nodes kind;
  private final Map<Host, PeerProcess> nodes = new HashMap<>();
  private int starts;

  /** Issues the certificates, and starts no process yet. */
  FirewalledCluster(
      SiteNetwork network, Nodes kind, List<String> options, Path directory, Duration timeout)
      throws IOException, MalformedException {
    super(directory, timeout);
    this.network = network;
    this.kind = kind;
    this.options = options;
    issueCertificates();
  }

  /** Starts a node, with its earlier data directory if it has run before. */
  void startNode(Host node) {
    String site = node.dataCentre();
    List<String> command = Lab.javaCommand(node.namespace(), options, io.kaiku.app.Main.class);
    command.addAll(List.of("node", "--json", "--data-centre", site, "--name", node.name()));
    command.addAll(List.of("--listen", "/ip4/0.0.0.0/tcp/" + SiteNetwork.PORT));
    command.addAll(List.of("--data-dir", directory.resolve(node.name()).toString()));
    command.addAll(List.of("--service-certificates", directory.resolve("node").toString()));
    command.addAll(List.of("--policy-file", directory.resolve("policy.pem").toString()));
    if (kind != Nodes.SEEDS) {
      command.add("--border");
    }
    if (network.layout.forwardsPorts(site)) {
      command.addAll(List.of("--announce", network.outerAddressOf(node)));
    }
    for (Host other : network.nodes) {
      if (network.layout.canDial(site, other.dataCentre())) {
        command.addAll(List.of("--seed", network.outerAddressOf(other)));
      } else if (other.dataCentre().equals(site) && !other.equals(node)) {
        command.addAll(List.of("--seed", seedAt(other)));
      }
    }
    if (kind == Nodes.LATER_BORDERS) {
      command.addAll(List.of("--seed", seedAt(network.servicesIn(site))));
    }
    Path log = directory.resolve(node.name() + "." + ++starts + ".log");
    command.addAll(0, List.of("sh", "-c", "exec \"$@\" 2> \"$0\"", log.toString()));
    nodes.put(node, PeerProcess.start(node.name(), command));
  }

  /** Waits until all started nodes run. */
  void awaitNodes() {
    nodes.values().forEach(PeerProcess::peerId);
  }

  /** Returns the latest process of a node. */
  PeerProcess processOf(Host node) {
    return Objects.requireNonNull(nodes.get(node));
  }

  /**
   * Returns a bus that listens at an offset from the port of the nodes.
   *
   * @param data the name of its data directory, or null for a new key at each start
   * @param service the name in its certificate
   */
  BusSetup busOf(
      String site,
      int portOffset,
      List<Host> seeds,
      @Nullable String data,
      String service,
      String settings) {
    return new BusSetup(
        site,
        "/ip4/0.0.0.0/tcp/" + (SiteNetwork.PORT + portOffset),
        seeds.stream().map(FirewalledCluster::seedAt).toList(),
        data == null ? null : directory.resolve(data),
        pathSetting("kaiku.trust.directory", service)
            + pathSetting("kaiku.trust.policy-file", "policy.pem")
            + settings);
  }

  @Override
  public void close() {
    super.close();
    nodes.values().forEach(PeerProcess::kill);
  }

  private String pathSetting(String setting, String name) {
    return setting + " = " + ConfigUtil.quoteString(directory.resolve(name).toString()) + "\n";
  }

  private static String seedAt(Host host) {
    return host.address() + ":" + SiteNetwork.PORT;
  }

  private void issueCertificates() throws IOException, MalformedException {
    long nowMs = System.currentTimeMillis();
    long untilMs = nowMs + Duration.ofDays(365).toMillis();
    var authority = CertificateAuthority.create(nowMs, untilMs);
    for (String service : List.of("node", "keeper", "service")) {
      Path own = Files.createDirectories(directory.resolve(service));
      ServiceCertificate issued = authority.issue(service, List.of(), nowMs, untilMs);
      Files.writeString(own.resolve("tls.crt"), ServiceCertificate.toPem(issued.chain()));
      Files.writeString(own.resolve("tls.key"), issued.keyPem());
      Files.writeString(own.resolve("ca.crt"), ServiceCertificate.toPem(authority.root().chain()));
    }
    ServiceCertificate admin = authority.issue("admin", List.of(), nowMs, untilMs);
    Bytes signed = SignedPolicy.sign(Policy.parse(Bytes.utf8(POLICY)), admin, "", nowMs);
    Files.writeString(directory.resolve("policy.pem"), SignedPolicy.open(signed).toPem());
  }
}
