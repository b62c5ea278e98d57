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

/**
 * The processes of {@link ReplicatedCase} and {@link OwnersCase}. Each site has one border node, a
 * process for each keeper, and one for its services, which is named like the site. The second node
 * of a site is left to a {@link SourceProcess}.
 */
final class ReplicatedCluster extends FirewalledCluster {

  private final int keepersPerSite;

  /** Creates the certificates. The JVMs have their default options only if they are timed. */
  ReplicatedCluster(List<String> sites, int keepersPerSite, boolean isTimed, Path directory)
      throws IOException, MalformedException {
    super(
        new SiteNetwork(SiteLayout.CLOSED, sites),
        SiteCluster.Nodes.BORDERS,
        isTimed ? List.of() : Lab.SMALL_JVM,
        directory,
        Duration.ofMinutes(5));
    this.keepersPerSite = keepersPerSite;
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
    network.sites.forEach(site -> startNode(borderOf(site)));
    List<String> all = new ArrayList<>(network.sites);
    for (String site : network.sites) {

      keepersIn(site).forEach(this::startKeeper);
      all.addAll(keepersIn(site));
      List<BusSetup> buses =
          IntStream.range(0, SitePart.SERVICES).mapToObj(i -> serviceOf(site, i)).toList();
      start(
          site,
          network.servicesIn(site).namespace(),
          options,
          new Service.Setup(Service.Recording.BUFFERED, 0, buses));
    }
    awaitNodes();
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
        "kaiku.durable.catalogue { enabled = on, await-group = " + (keepersPerSite > 1) + " }";
    int portOffset = SitePart.SERVICES + keepersIn(site).indexOf(keeper);
    BusSetup bus = busOf(site, portOffset, List.of(borderOf(site)), keeper, "keeper", settings);
    start(keeper, network.servicesIn(site).namespace(), options, Service.Setup.of(List.of(bus)));
  }

  /** Starts the border nodes, and waits for them. */
  void startBorders() {
    network.sites.forEach(site -> startNode(borderOf(site)));
    awaitNodes();
  }

  /** Starts a process with one bus in the site with which its name begins, and waits for it. */
  void startService(String name, List<String> jvmOptions) {
    String site = name.substring(0, name.indexOf('-'));
    int portOffset = SitePart.SERVICES + keepersPerSite + processes().size();
    BusSetup bus = serviceOf(site, portOffset);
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
    processOf(borderOf(site)).kill();
    kill(keepersIn(site));
    kill(List.of(site));
  }

  private BusSetup serviceOf(String site, int portOffset) {
    return busOf(site, portOffset, List.of(borderOf(site)), null, "service", "");
  }

  private Host borderOf(String site) {
    return network.nodesIn(site).getFirst();
  }
}
