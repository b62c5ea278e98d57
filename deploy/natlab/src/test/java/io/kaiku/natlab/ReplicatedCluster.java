package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.lab.faults.BusSetup;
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
final class ReplicatedCluster extends LabCluster<String> {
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
    network.sites.forEach(site -> nodes.start(borderOf(site)));
    List<String> all = new ArrayList<>(network.sites);
    for (String site : network.sites) {

      keepersIn(site).forEach(this::startKeeper);
      all.addAll(keepersIn(site));
      List<BusSetup> buses =
          IntStream.range(0, SitePart.SERVICES)
              .mapToObj(i -> busOf(site, i, null, nodes.trustOf("service")))
              .toList();
      start(
          site,
          network.servicesIn(site).namespace(),
          options,
          new Service.Setup(Service.Recording.BUFFERED, 0, buses));
    }
    nodes.awaitStarted();
    awaitStarted(all);
  }

  private void foundGroup(String site) {
    String first = keepersIn(site).getFirst();
    awaitKeepers(first);
    execute(
        first,
        "keeper found "
            + keepersIn(site).stream()
                .map(keeper -> on(keeper).text("peerId"))
                .collect(Collectors.joining(" ")));
    await(
        "the group of " + site + " is complete",
        () ->
            keepersIn(site).stream()
                .allMatch(keeper -> execute(keeper, "keeper health").path("healthy").asBoolean()));
  }

  private void declare() {
    String keeper = keepersIn("eu").getFirst();
    awaitKeepers(keeper);
    execute(keeper, "keeper replicate " + String.join(" ", network.sites));
  }

  private void awaitKeepers(String observer) {
    await(
        "all keepers are known",
        () ->
            execute(observer, "keeper count").path("keepers").asInt()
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
    int portOffset = SitePart.SERVICES + keepersIn(site).indexOf(keeper);
    BusSetup bus = busOf(site, portOffset, directory.resolve(keeper), settings);
    start(keeper, network.servicesIn(site).namespace(), options, Service.Setup.of(List.of(bus)));
  }

  /** Starts the border nodes, and waits for them. */
  void startBorders() {
    network.sites.forEach(site -> nodes.start(borderOf(site)));
    nodes.awaitStarted();
  }

  /** Starts a process with one bus in the site with which its name begins, and waits for it. */
  void startService(String name, List<String> jvmOptions) {
    String site = name.substring(0, name.indexOf('-'));
    int portOffset = SitePart.SERVICES + keepersPerSite + processes().size();
    BusSetup bus = busOf(site, portOffset, null, nodes.trustOf("service"));
    start(name, network.servicesIn(site).namespace(), jvmOptions, Service.Setup.of(List.of(bus)));
    awaitStarted(List.of(name));
  }

  /** Starts a NATS server for a site, and returns the name of its process. */
  String startNats(String site, SourceProcess.Setup setup) {
    launch(
        site + "-nats",
        Lab.javaCommand(network.nodesIn(site).getLast().namespace(), options, SourceProcess.class),
        setup);
    awaitStarted(List.of(site + "-nats"));
    return site + "-nats";
  }

  /** Returns the keepers of a site. */
  List<String> keepersIn(String site) {
    return IntStream.rangeClosed(1, keepersPerSite).mapToObj(i -> site + "-keeper-" + i).toList();
  }

  /**
   * Returns the status of the topic at the services of a site, or of the stream at a NATS server.
   */
  JsonNode statusAt(String process) {
    return execute(process, process.endsWith("-nats") ? "status orders" : "keeper status")
        .path("status");
  }

  /** Returns the keeper that leads in a site. */
  String leaderIn(String site) {
    String id = statusAt(site).path("leader").asText();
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

  private BusSetup busOf(String site, int portOffset, @Nullable Path data, String settings) {
    String listen = "/ip4/0.0.0.0/tcp/" + (SiteNetwork.PORT + portOffset);
    return new BusSetup(site, listen, List.of(SiteNodes.seedAt(borderOf(site))), data, settings);
  }
}
