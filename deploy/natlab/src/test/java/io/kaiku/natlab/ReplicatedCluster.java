package io.kaiku.natlab;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.WorkerCluster;
import io.kaiku.natlab.HostLayout.Host;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The processes of {@link ReplicatedCase} and {@link OwnersCase}. Each site has one border node, a
 * process for each keeper, and one for its services, which is named like the site. The second node
 * of a site is left to a {@link SourceProcess}.
 */
final class ReplicatedCluster extends WorkerCluster<String> {
  final SiteNetwork network;

  private final SiteNodes nodes;
  private final int keepersPerSite;
  private final List<String> options;

  /** Creates the certificates. The JVMs have their default options only if they are timed. */
  ReplicatedCluster(SiteNetwork network, int keepersPerSite, boolean isTimed, Path directory)
      throws IOException, MalformedException {
    super(directory, Duration.ofMinutes(5));
    this.network = network;
    this.keepersPerSite = keepersPerSite;
    this.options = isTimed ? List.of() : Lab.SMALL_JVM;
    this.nodes = new SiteNodes(network, SiteCluster.Nodes.BORDERS, options, directory);
  }

  /** Starts all processes, founds the groups, and creates the topic in all sites. */
  void start() {
    Lab.step("the processes have started", this::startProcesses);
    if (keepersPerSite > 1) {
      Lab.step("each site has a group", () -> network.sites.forEach(this::foundGroup));
    }
    Lab.step("the topic exists in all sites", this::declare);
  }

  private void startProcesses() {
    startBorders();
    List<String> all = new ArrayList<>(network.sites);
    for (String site : network.sites) {

      keepersIn(site).forEach(this::startKeeper);
      all.addAll(keepersIn(site));
      List<BusSetup> buses =
          IntStream.range(0, SiteProcess.SERVICES)
              .mapToObj(i -> busOf(site, i, null, nodes.trustOf("service")))
              .toList();
      launchIn(
          network.servicesIn(site),
          site,
          ReplicatedService.class,
          new SiteProcess.Setup(site, buses));
    }
    awaitStarted(all);
  }

  private void foundGroup(String site) {
    String first = keepersIn(site).getFirst();
    awaitKeepers(first);
    execute(
        first,
        "found "
            + keepersIn(site).stream()
                .map(keeper -> on(keeper).text("peerId"))
                .collect(Collectors.joining(" ")));
    await(
        "the group of " + site + " is complete",
        () ->
            keepersIn(site).stream()
                .allMatch(keeper -> execute(keeper, "health").path("healthy").asBoolean()));
  }

  private void declare() {
    String keeper = keepersIn("eu").getFirst();
    awaitKeepers(keeper);
    execute(keeper, "declare " + ReplicatedService.TOPIC + " " + String.join(" ", network.sites));
  }

  private void awaitKeepers(String observer) {
    await(
        "all keepers are known",
        () ->
            execute(observer, "keepers").path("keepers").asInt()
                == keepersPerSite * network.sites.size());
  }

  /** Starts a keeper with its earlier data, without waiting for it. */
  void startKeeper(String keeper) {
    String site = keeper.substring(0, keeper.indexOf('-'));
    String settings =
        nodes.trustOf("keeper")
            + "kaiku.durable.catalogue { enabled = on, await-group = "
            + (keepersPerSite > 1)
            + " }";
    int portOffset = SiteProcess.SERVICES + keepersIn(site).indexOf(keeper);
    launchIn(
        network.servicesIn(site),
        keeper,
        ReplicatedKeeper.class,
        busOf(site, portOffset, directory.resolve(keeper), settings));
  }

  /** Starts the border nodes, and waits for them. */
  void startBorders() {
    network.sites.forEach(site -> nodes.start(borderOf(site)));
    nodes.awaitStarted();
  }

  /** Starts a process with one bus in the site with which its name begins, and waits for it. */
  void startService(String name, Class<?> main, List<String> jvmOptions) {
    String site = name.substring(0, name.indexOf('-'));
    int portOffset = SiteProcess.SERVICES + keepersPerSite + processes().size();
    launch(
        name,
        Lab.javaCommand(network.servicesIn(site).namespace(), jvmOptions, main),
        busOf(site, portOffset, null, nodes.trustOf("service")));
    awaitStarted(List.of(name));
  }

  /** Starts a NATS server for a site, and returns the name of its process. */
  String startNats(String site, SourceProcess.Setup setup) {
    launchIn(network.nodesIn(site).getLast(), site + "-nats", SourceProcess.class, setup);
    awaitStarted(List.of(site + "-nats"));
    return site + "-nats";
  }

  /** Returns the keepers of a site. */
  List<String> keepersIn(String site) {
    return IntStream.rangeClosed(1, keepersPerSite).mapToObj(i -> site + "-keeper-" + i).toList();
  }

  /** Returns the keeper that leads in a site. */
  String leaderIn(String site) {
    String id = execute(site, "status").path("leader").asText();
    return keepersIn(site).stream()
        .filter(keeper -> on(keeper).text("peerId").equals(id))
        .findAny()
        .orElseThrow(() -> new IllegalStateException(site + " has no leader"));
  }

  /** Cuts a site off from all others, or connects it again. */
  void setCut(String site, boolean isCut) {
    network.othersThan(site).forEach(other -> network.setCut(site, other, isCut));
  }

  /** Kills all processes of a site for good. */
  void destroy(String site) {
    nodes.processOf(borderOf(site)).kill();
    kill(keepersIn(site));
    kill(List.of(site));
  }

  @Override
  public void close() {
    super.close();
    nodes.close();
  }

  private Host borderOf(String site) {
    return network.nodesIn(site).getFirst();
  }

  private void launchIn(Host host, String name, Class<?> main, Record setup) {
    launch(name, Lab.javaCommand(host.namespace(), options, main), setup);
  }

  private BusSetup busOf(String site, int portOffset, @Nullable Path data, String settings) {
    String listen = "/ip4/0.0.0.0/tcp/" + (SiteNetwork.PORT + portOffset);
    return new BusSetup(site, listen, List.of(SiteNodes.seedAt(borderOf(site))), data, settings);
  }
}
