package io.kaiku.natlab;

import io.kaiku.harness.Jvm;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Worker;
import io.kaiku.natlab.HostLayout.Host;
import io.kaiku.streams.Keys;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The processes on a {@link SiteNetwork}: {@code kaiku node} on the host of each node, and a {@link
 * Service} in each site. All have certificates and a policy.
 *
 * <p>The keeper group has three members, none of which is a node. It is led from eu, which has only
 * one of them, so every acknowledgement needs another site.
 */
final class SiteCluster extends FirewalledCluster {

  private static final String KEEPER =
      "kaiku.durable { catalogue.enabled = on, keep = [" + Participant.DURABLE_TOPIC + "] }";

  private final Setup setup;
  private final List<String> keeperSites;

  /** What the nodes are. */
  enum Nodes {
    BORDERS,
    /** Ordinary seeds. */
    SEEDS,
    /**
     * Border nodes that are not running at first. The seed is then a service in eu, and the site ap
     * runs the newest release.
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
  SiteCluster(Setup setup, Path directory) throws IOException, MalformedException {
    super(
        new SiteNetwork(setup.layout, setup.sites),
        setup.nodes,
        optionsOf(setup),
        directory,
        Duration.ofMinutes(2));
    this.setup = setup;

    this.keeperSites = List.of("eu", "us", setup.sites.contains("ap") ? "ap" : "us");
  }

  /** Starts all processes at once, so that services can be up before their border nodes. */
  void start() {
    if (setup.nodes != Nodes.LATER_BORDERS) {
      network.nodes.forEach(this::startNode);
    }
    startServices(network.sites);
    awaitNodes();
  }

  /** Returns whether all nodes run from the start as border nodes. */
  boolean hasBorders() {
    return setup.nodes == Nodes.BORDERS;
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
              ? Lab.javaCommand(namespace, options, releasedClassPath(), Service.class)
              : Lab.javaCommand(namespace, options, Service.class);
      List<BusSetup> buses = new ArrayList<>();
      List<Host> seeds =
          setup.nodes == Nodes.LATER_BORDERS
              ? List.of(network.servicesIn("eu"))
              : network.nodesIn(site);
      buses.add(busOf(site, 0, seeds, site + "-service", "service", manifest()));
      buses.add(busOf(site, 1, seeds, null, "service", manifest()));
      String settings =
          (hasManifest() ? manifest() : "kaiku.durable.catalogue.await-group = on\n") + KEEPER;
      for (int keeper = 0; keeper < keeperSites.size(); keeper++) {
        if (keeperSites.get(keeper).equals(site)) {
          buses.add(
              busOf(
                  site, SitePart.SERVICES + keeper, seeds, "keeper-" + keeper, "keeper", settings));
        }
      }
      launch(site, command, Service.Setup.of(buses));
      on(site).send("count bulk");
    }
    awaitStarted(sites);
  }

  /** Waits until each bus is connected to all border nodes of its site, and has all paths. */
  void awaitBorders() {
    for (String site : network.sites) {
      if (!isReleased(site)) {
        await(
            "the services of " + site + " reach their border nodes and all sites",
            () -> {
              execute(site, "site borders");
              return on(site).get("borders") == network.nodesIn(site).size()
                  && on(site).get("paths") == network.sites.size() - 1;
            });
      }
    }
  }

  /** Founds the keeper group, and waits until it is led from eu. */
  void foundGroup() {
    if (hasManifest()) {
      execute("eu", "keeper found-listed eu");
      return;
    }
    await(
        "all keepers are known",
        () -> execute("eu", "keeper count").path("keepers").asInt() == keeperSites.size());
    execute("eu", "keeper found-in-sites " + String.join(" ", keeperSites));
  }

  /**
   * With one keeper in each site, the group is founded by the names of the sites, as in the guide.
   */
  private boolean hasManifest() {
    return !hasBorders() || !keeperSites.contains("ap");
  }

  /** Returns the term of the keeper group, which rises with each election. */
  long term() {
    return execute("eu", "keeper term").path("term").asLong();
  }

  private boolean isReleased(String site) {
    return setup.nodes == Nodes.LATER_BORDERS && site.equals("ap");
  }

  private static List<String> optionsOf(Setup setup) {
    List<String> options = new ArrayList<>(Lab.SMALL_JVM);
    if (setup.hasLargeHeaps) {
      options.add("-Xmx512m");
    }
    options.add("-XX:+ExitOnOutOfMemoryError");
    return options;
  }

  /** Returns the settings that list the keepers, if there are any. */
  private String manifest() {
    var settings = new StringBuilder();
    for (int keeper = 0; hasManifest() && keeper < keeperSites.size(); keeper++) {
      Path key = directory.resolve("keeper-" + keeper).resolve("key");
      settings.append("kaiku.durable.topic.keepers." + keeperSites.get(keeper));
      settings.append(" += \"" + Keys.plain(key).loadOrCreate().peerId() + "\"\n");
    }
    return settings.toString();
  }

  /**
   * Returns the class path of the newest release. This build's harness replaces that of the
   * release.
   */
  private String releasedClassPath() {
    String release = System.getenv().getOrDefault("LAB_RELEASE", "");
    Lab.require(
        !release.isEmpty(), "the newest release is not built; start with deploy/natlab/run");
    Path harness = directory.resolve("harness");
    Lab.sh(
        String.format(
            Locale.ROOT,
            "mkdir -p '%1$s'; cd '%1$s'; '%2$s' xf '%3$s' io/kaiku/lab/faults",
            harness,
            Path.of(Jvm.executable()).resolveSibling("jar"),
            Jvm.locationOf(Worker.class)));
    return String.join(
        File.pathSeparator,
        harness.toString(),
        Jvm.locationOf(Service.class).toString(),
        release + "/classes",
        release + "/lib/*");
  }
}
