package io.kaiku.natlab;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.HistoryFile;
import io.kaiku.interop.PeerProcess;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.natlab.HostLayout.Host;
import io.kaiku.node.trust.CertificateAuthority;
import io.kaiku.node.trust.ServiceCertificate;
import io.kaiku.node.trust.core.SignedPolicy;
import io.kaiku.streams.Keys;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The processes on a {@link SiteNetwork}: {@code kaiku node} on the host of each node, and a {@link
 * SiteProcess} in each site. All have certificates and a policy.
 *
 * <p>The keeper group has three members, none of which is a node. It is led from eu, which has only
 * one of them, so every acknowledgement needs another site.
 */
final class SiteCluster implements AutoCloseable {
  static final String DURABLE_TOPIC = "orders";

  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String POLICY =
      """
      node     may serve kaiku.border
      keeper   may keep, manage *
      service  may publish, subscribe *
      service  may consume * as *
      service  may call, serve echo.*
      """;

  final SiteNetwork network;
  final Path directory;

  private final Setup setup;
  private final List<String> keeperSites;
  private final Map<Host, PeerProcess> nodes = new HashMap<>();
  private final Map<String, ReportingProcess> services = new LinkedHashMap<>();
  private int starts;

  /** What the nodes are. */
  enum Nodes {
    BORDERS,
    /** Ordinary seeds. */
    SEEDS,
    /**
     * Border nodes that are not running at first. The seed is then a service in eu, and the site ap
     * runs release 1.1.0.
     */
    LATER_BORDERS
  }

  /**
   * What a cluster consists of.
   *
   * @param hasLargeHeaps whether its JVMs have room for a flood
   */
  record Setup(SiteLayout layout, List<String> sites, Nodes nodes, boolean hasLargeHeaps) {}

  /** Creates the network and the certificates. All files and logs go to a directory. */
  SiteCluster(Setup setup, int firstSiteNumber, Path directory)
      throws IOException, MalformedException {
    this.setup = setup;
    this.directory = directory;
    this.network = new SiteNetwork(setup.layout, setup.sites, firstSiteNumber);
    this.keeperSites = List.of("eu", "us", setup.sites.contains("ap") ? "ap" : "us");
    issueCertificates();
  }

  /** Starts all processes at once, so that services can be up before their border nodes. */
  void start() {
    if (setup.nodes != Nodes.LATER_BORDERS) {
      network.nodes.forEach(this::startNode);
    }
    startServices(network.sites);
    nodes.values().forEach(PeerProcess::peerId);
  }

  /** Returns whether all nodes run from the start as border nodes. */
  boolean hasBorders() {
    return setup.nodes == Nodes.BORDERS;
  }

  /** Starts a node, with its earlier data directory if it has run before. */
  void startNode(Host node) {
    String site = node.dataCentre();
    List<String> command = Lab.javaCommand(node.namespace(), options(), io.kaiku.app.Main.class);
    command.addAll(List.of("node", "--json", "--data-centre", site, "--name", node.name()));
    command.addAll(List.of("--listen", "/ip4/0.0.0.0/tcp/" + SiteNetwork.PORT));
    command.addAll(List.of("--data-dir", directory.resolve(node.name()).toString()));
    command.addAll(List.of("--service-certificates", directory.resolve("node").toString()));
    command.addAll(List.of("--policy-file", directory.resolve("policy.pem").toString()));
    if (setup.nodes != Nodes.SEEDS) {
      command.add("--border");
    }
    if (setup.layout.forwardsPorts(site)) {
      command.addAll(List.of("--announce", network.outerAddressOf(node)));
    }
    for (Host other : network.nodes) {
      if (setup.layout.canDial(site, other.dataCentre())) {
        command.addAll(List.of("--seed", network.outerAddressOf(other)));
      } else if (other.dataCentre().equals(site) && !other.equals(node)) {
        command.addAll(List.of("--seed", seedAt(other)));
      }
    }
    if (setup.nodes == Nodes.LATER_BORDERS) {
      command.addAll(List.of("--seed", seedAt(network.servicesIn(site))));
    }
    Path log = directory.resolve(node.name() + "." + ++starts + ".log");
    nodes.put(node, PeerProcess.start(node.name(), ReportingProcess.logging(log, command)));
  }

  /** Returns the latest process of a node. */
  PeerProcess on(Host node) {
    return Objects.requireNonNull(nodes.get(node));
  }

  /**
   * Starts the services of some sites, and waits until their buses run. The second service of a
   * site has a new key each time, and the other buses have data directories.
   */
  void startServices(List<String> sites) {
    for (String site : sites) {
      String namespace = network.servicesIn(site).namespace();
      List<String> command =
          isReleased(site)
              ? Lab.javaCommand(namespace, options(), releasedClassPath(), SiteProcess.class)
              : Lab.javaCommand(namespace, options(), SiteProcess.class);
      List<Host> seeds =
          setup.nodes == Nodes.LATER_BORDERS
              ? List.of(network.servicesIn("eu"))
              : network.nodesIn(site);
      command.addAll(List.of(site, history().toString()));
      command.add(seeds.stream().map(SiteCluster::seedAt).collect(Collectors.joining(",")));
      command.add(settingsOf("service", 0) + dataDirectory(site + "-service"));
      command.add(settingsOf("service", 1));
      for (int keeper = 0; keeper < keeperSites.size(); keeper++) {
        if (keeperSites.get(keeper).equals(site)) {
          command.add(
              settingsOf("keeper", SiteProcess.SERVICES + keeper)
                  + dataDirectory("keeper-" + keeper)
                  + "kaiku.durable { topic.order = topic, catalogue.enabled = on, keep = ["
                  + DURABLE_TOPIC
                  + "] }");
        }
      }
      services.put(site, new ReportingProcess(site + "-services." + ++starts, directory, command));
    }
    await(
        "the services have started",
        () -> services.values().stream().allMatch(process -> process.state().has("commands")));
  }

  /** Returns the latest process with the services of a site. */
  ReportingProcess in(String site) {
    return Objects.requireNonNull(services.get(site));
  }

  /** Has the services of a site execute a command, and waits until they have completed it. */
  void execute(String site, String command) {
    long before = in(site).get("commands");
    in(site).command(command);
    await(site + " has completed '" + command + "'", () -> in(site).get("commands") > before);
  }

  /** Waits until each bus is connected to all border nodes of its site, and has all paths. */
  void awaitBorders() {
    for (String site : network.sites) {
      if (!isReleased(site)) {
        await(
            "the services of " + site + " reach their border nodes and all sites",
            () -> {
              execute(site, "borders");
              return in(site).get("borders") == network.nodesIn(site).size()
                  && in(site).get("paths") == network.sites.size() - 1;
            });
      }
    }
  }

  /** Returns the term of the keeper group, which rises with each election. */
  long term() {
    execute("eu", "term");
    return in("eu").get("term");
  }

  Path history() {
    return directory.resolve("history");
  }

  /** Waits for a condition, and fails with the states of the services after the timeout. */
  void await(String description, BooleanSupplier condition) {
    awaitNone(description, () -> condition.getAsBoolean() ? List.of() : states());
  }

  /** Waits until a list of problems is empty, and fails with that list after the timeout. */
  void awaitNone(String description, Supplier<List<String>> problems) {
    if (!follow(TIMEOUT, () -> problems.get().isEmpty())) {
      throw new IllegalStateException("timed out until " + description + ": " + problems.get());
    }
  }

  /**
   * Follows the states of the services until a condition holds, and returns false after a time. The
   * states of eu, whose services are never killed, set the pace.
   */
  boolean follow(Duration limit, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    do {
      in("eu").update(Duration.ofMillis(200));
      for (ReportingProcess process : services.values()) {
        process.update(Duration.ZERO);
        String failure = process.state().path("failure").asText();
        Lab.require(failure.isEmpty(), process.name + " has failed: " + failure);
      }
      if (condition.getAsBoolean()) {
        return true;
      }
    } while (System.nanoTime() - startNanos < limit.toNanos());
    return false;
  }

  @Override
  public void close() {
    services.values().forEach(ReportingProcess::kill);
    nodes.values().forEach(PeerProcess::kill);
  }

  private List<String> states() {
    return services.values().stream().map(each -> each.name + " " + each.state()).toList();
  }

  private boolean isReleased(String site) {
    return setup.nodes == Nodes.LATER_BORDERS && site.equals("ap");
  }

  private List<String> options() {
    List<String> options = new ArrayList<>(Lab.SMALL_JVM);
    if (setup.hasLargeHeaps) {
      options.add("-Xmx512m");
    }
    options.add("-XX:+ExitOnOutOfMemoryError");
    return options;
  }

  /** Returns the settings of a bus, which listens at an offset from the port of the nodes. */
  private String settingsOf(String service, int portOffset) {
    var settings = new StringBuilder();
    settings.append("kaiku.node.listen = [\"/ip4/0.0.0.0/tcp/");
    settings.append(SiteNetwork.PORT + portOffset).append("\"]\n");
    for (int keeper = 0; keeper < keeperSites.size(); keeper++) {
      Path key = directory.resolve("keeper-" + keeper).resolve("key");
      settings.append("kaiku.durable.topic.keepers." + keeperSites.get(keeper));
      settings.append(" += \"" + Keys.plain(key).loadOrCreate().peerId() + "\"\n");
    }
    return settings
        + pathSetting("kaiku.trust.directory", service)
        + pathSetting("kaiku.trust.policy-file", "policy.pem");
  }

  private String dataDirectory(String name) {
    return pathSetting("kaiku.node.data-folder", name);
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

  /** Returns the class path of release 1.1.0, and after it the classes of the lab. */
  private static String releasedClassPath() {
    String release = System.getenv().getOrDefault("LAB_RELEASE", "");
    Lab.require(!release.isEmpty(), "release 1.1.0 is not built; start with deploy/natlab/run");
    return Stream.concat(
            Stream.of(release + "/classes", release + "/lib/*"),
            Stream.of(SiteProcess.class, HistoryFile.class, PeerProcess.class)
                .map(type -> type.getProtectionDomain().getCodeSource().getLocation().getPath()))
        .collect(Collectors.joining(File.pathSeparator));
  }
}
