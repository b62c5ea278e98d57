package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.border.core.SimulatedSites.Node;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests how border nodes find each other and route circuits, in the simulator. */
class BorderRouterSimTest {
  private final SimulatedSites sites = new SimulatedSites(1);

  /** Adds a site with two border nodes and some services, and returns its nodes in that order. */
  private static List<Node> addSite(
      SimulatedSites sites, String name, int services, Node... seeds) {
    List<Node> nodes = new ArrayList<>(List.of(sites.border(name, seeds)));
    List<Node> ownSeeds = new ArrayList<>(List.of(seeds));
    ownSeeds.add(nodes.getFirst());
    nodes.add(sites.border(name, ownSeeds.toArray(Node[]::new)));
    for (int i = 0; i < services; i++) {
      nodes.add(sites.service(name, nodes.get(i % 2)));
    }
    return nodes;
  }

  @Test
  void aNetworkWithoutBorderNodesSendsNothingAndRunsNoTimer() {
    Node first = sites.service("eu");
    sites.service("eu", first);
    sites.network.runForMs(1_000);
    long steps = sites.network.stats().steps();

    sites.network.runForMs(60_000);

    assertThat(sites.network.stats().sent()).isZero();
    assertThat(sites.network.stats().steps()).isEqualTo(steps);
    assertThat(first.view.addresses()).isEmpty();
  }

  @Test
  void aMisspeltLabelIsReportedOnceByItsService() {
    List<Node> eu = addSite(sites, "eu", 2);
    addSite(sites, "us", 2, eu.getFirst());
    Node misspelt = sites.mislabelled("eu", "EU", false, eu.getFirst(), eu.get(1));

    sites.network.runForMs(300_000);

    assertThat(misspelt.warnings).containsExactly(new BorderRouter.ForeignBorder("eu"));
    assertThat(sites.nodes).filteredOn(node -> !node.warnings.isEmpty()).containsExactly(misspelt);
  }

  @Test
  void twoSitesWithOneLabelAreReportedByTheServicesOfBoth() {
    Node euBorder = sites.border("eu");
    Node usBorder = sites.mislabelled("us", "eu", true, euBorder);
    Node eu = sites.service("eu", euBorder);
    Node us = sites.mislabelled("us", "eu", false, usBorder);

    sites.network.runForMs(300_000);

    assertThat(eu.warnings).containsExactly(new BorderRouter.UnreachableBorder(usBorder.id));
    assertThat(us.warnings).containsExactly(new BorderRouter.UnreachableBorder(euBorder.id));
  }

  @Test
  void circuitsSpreadOverAllLinksAndASettledNetworkIsSilent() {
    List<Node> eu = addSite(sites, "eu", 20);
    List<Node> us = addSite(sites, "us", 20, eu.getFirst());
    sites.network.runForMs(2 * BorderRouter.STARTING_MS);
    long steps = sites.network.stats().steps();

    Map<List<Hop>, Long> byLink =
        eu.stream()
            .skip(2)
            .flatMap(from -> us.stream().skip(2).map(to -> sites.circuit(from, to).orElseThrow()))
            .collect(
                Collectors.groupingBy(path -> path.hops().subList(1, 3), Collectors.counting()));
    sites.network.runForMs(2 * KnownBorders.MEMORY_MS);

    assertThat(byLink.values()).hasSize(4).allMatch(count -> count > 60);
    assertThat(sites.network.stats().steps()).isEqualTo(steps);
    assertThat(sites.isFullyConnected()).isTrue();
    assertThat(sites.strayDials).isEmpty();
  }

  @Test
  void aKilledBorderNodeIsBypassedAtOnceAndChangesNoAddress() {
    List<Node> eu = addSite(sites, "eu", 2);
    addSite(sites, "us", 2, eu.getFirst());
    sites.network.runForMs(5_000);
    List<Multiaddr> addresses = eu.getLast().view.addresses();

    sites.network.kill(eu.getFirst().peer());

    assertThat(sites.isFullyConnected()).as("even before any peer has noticed").isTrue();
    sites.network.runForMs(60_000);
    assertThat(sites.isFullyConnected()).isTrue();
    assertThat(eu.getLast().view.addresses()).hasSize(3).isEqualTo(addresses);
    sites.network.runForMs(KnownBorders.MEMORY_MS);
    assertThat(eu.getLast().view.addresses()).hasSize(2);
    assertThat(eu.getLast().view.links()).hasSize(1);
  }

  @Test
  void aCutLinkIsBypassedThroughAThirdSiteAndUsedAgainWhenItReturns() {
    List<Node> eu = addSite(sites, "eu", 1);
    List<Node> us = addSite(sites, "us", 1, eu.getFirst());
    addSite(sites, "ap", 1, eu.getFirst());
    sites.network.runForMs(5_000);

    sites.canDial = (from, to) -> from.equals("ap") || to.equals("ap");
    sites.enforceLayout();
    sites.network.runForMs(500);
    assertThat(sites.sitesBetween(eu.getLast(), us.getLast())).containsExactly("eu", "ap", "us");
    assertThat(BorderStatus.of(eu.getLast().view, 0, 0).paths())
        .containsExactly(
            new BorderStatus.SitePath("ap", List.of()),
            new BorderStatus.SitePath("us", List.of("ap")));

    sites.network.runForMs(3_600_000);
    sites.canDial = (from, to) -> true;
    sites.network.runForMs(10_000);
    assertThat(sites.sitesBetween(eu.getLast(), us.getLast())).containsExactly("eu", "us");
  }

  @Test
  void branchesBehindNatsReachEachOtherThroughAHubAndAreNeverDialed() {
    Node hub = addSite(sites, "hub", 1).getFirst();
    List<Node> services = new ArrayList<>();
    for (String branch : List.of("a", "b", "c")) {
      Node border = sites.borderBehindNat(branch, hub);
      sites.borderBehindNat(branch, border);
      services.add(sites.service(branch, border));
    }

    sites.network.runForMs(5_000);

    assertThat(sites.isFullyConnected()).isTrue();
    assertThat(sites.sitesBetween(services.get(0), services.get(2)))
        .containsExactly("a", "hub", "c");
    assertThat(sites.strayDials).isEmpty();
  }

  @Test
  void aServiceWithoutItsBorderNodesStopsAdvertisingItsSiteButStillDialsNoOtherSite() {
    Node border = sites.border("eu");
    Node service = sites.service("eu", border);
    sites.network.runForMs(1_000);

    sites.network.kill(border.peer());
    sites.network.runForMs(HomeSite.LINGER_MS - 5_000);
    assertThat(service.view.addresses()).startsWith(SiteAddress.of("eu"));
    sites.network.runForMs(2 * KnownBorders.MEMORY_MS);
    assertThat(service.view.addresses()).isEmpty();
    assertThat(service.view.table().self().site()).isEqualTo("eu");

    sites.restart(border);
    sites.network.runForMs(3_000);
    assertThat(service.view.addresses()).startsWith(SiteAddress.of("eu"));
  }

  @Test
  void aServiceThatStartsDuringAnOutageOfItsBorderNodesDialsNoOtherSite() {
    Node border = sites.border("eu");
    Node first = sites.service("eu", border);
    sites.network.runForMs(1_000);
    sites.network.kill(border.peer());
    sites.network.runForMs(10_000);

    Node late = sites.service("eu", first);
    sites.network.runForMs(2 * HomeSite.LINGER_MS);

    assertThat(late.view.state()).isEqualTo(HomeSite.State.WAITING);
    assertThat(late.view.table().self().site()).isEqualTo("eu");
  }

  @Test
  void aRememberedSiteIsNotAdvertisedAgainAfterItsBorderNodesWereRemovedAndYieldsToANewSeed() {
    var home = new HomeSite("", new HomeSite.Memory("eu", HomeSite.State.DETACHED), 0);
    home.update(false, false, false, 0);
    assertThat(home.state().advertisesSite()).isFalse();

    home.onNeighbour(0);
    home.adopt("us", 0);
    home.adopt("ap", 0);

    assertThat(home.name()).isEqualTo("us");
  }

  @Test
  void aPeerWithoutALabelUsesTheSiteOfItsSeed() {
    List<Node> eu = addSite(sites, "eu", 1);
    List<Node> us = addSite(sites, "us", 1, eu.getFirst());
    sites.network.runForMs(5_000);

    Node tool = sites.service("", us.getLast());
    sites.network.runForMs(2_000);

    assertThat(sites.sitesBetween(tool, eu.getLast())).containsExactly("us", "eu");
  }

  @Test
  void hintsThatLeadNowhereCauseFewDialsAndAreAdvertisedOnlyWhileJoining() {
    var router = new BorderRouter(SimPeer.numbered(0), "eu", false, HomeSite.Memory.NONE, 0);
    var out = new Outbox<RouteAdvert, BorderRouter.Timer, BorderRouter.Event>();
    PeerId liar = SimPeer.numbered(1);
    Multiaddr address = Multiaddr.of("/ip4/10.0.0.9/tcp/1");
    List<Route> hints =
        IntStream.range(2, 2 + RouteAdvert.MAX_ROUTES)
            .mapToObj(
                i ->
                    new Route(
                        List.of(new Hop(SimPeer.numbered(i), "eu")), List.of(address), List.of()))
            .toList();
    List<BorderRouter.Event> events = new ArrayList<>();

    router.handle(new In.Do<>(new BorderRouter.SetAddresses(List.of(), List.of())), 0, out);
    router.handle(
        new In.PeerUp<>(liar, new PeerLink(Direction.INBOUND, "", false, address)), 0, out);
    router.handle(new In.Asked<>(liar, 1, new RouteAdvert(RouteAdvert.Kind.UPDATE, hints)), 0, out);
    router.handle(
        new In.Asked<>(liar, 2, new RouteAdvert(RouteAdvert.Kind.UPDATE, hints.reversed())),
        0,
        out);
    router.handle(
        new In.Asked<>(liar, 3, new RouteAdvert(RouteAdvert.Kind.UPDATE, hints.subList(0, 1))),
        0,
        out);
    router.handle(new In.Fired<>(new BorderRouter.Timer(HomeSite.JOIN_MS)), HomeSite.JOIN_MS, out);
    out.drain(
        effect -> {
          if (effect instanceof Out.Emit(BorderRouter.Event event)) {
            events.add(event);
          }
        });

    assertThat(events)
        .filteredOn(BorderRouter.DialBorder.class::isInstance)
        .hasSize(KnownBorders.MAX_HINTS + 1);
    assertThat(events)
        .filteredOn(BorderRouter.View.class::isInstance)
        .map(BorderRouter.View.class::cast)
        .noneMatch(view -> view.state().isConfirmed())
        .map(BorderRouter.View::addresses)
        .containsExactly(List.of(SiteAddress.of("eu")), List.of());
  }

  @Test
  void theShortestPathsReturnAfterAnySequenceOfFaults() {
    SeedRunner.each(
        12,
        seed -> {
          var random = new SplittableRandom(seed);
          var world = new SimulatedSites(seed);
          Node first = addSite(world, "s0", 2).getFirst();
          IntStream.range(1, 4).forEach(i -> addSite(world, "s" + i, 2, first));
          for (int fault = 0; fault < 20; fault++) {
            applyRandomFault(world, random);
            world.network.runForMs(random.nextLong(random.nextBoolean() ? 100 : 8_000));
          }
          world.canDial = (from, to) -> true;
          world.nodes.stream().filter(node -> !node.peer().alive()).forEach(world::restart);

          world.network.runForMs(70_000);

          for (Node from : world.nodes) {
            world.nodes.stream()
                .filter(to -> !to.site.equals(from.site))
                .forEach(
                    to ->
                        assertThat(world.sitesBetween(from, to))
                            .containsExactly(from.site, to.site));
          }
          assertThat(world.strayDials).isEmpty();
        });
  }

  private static void applyRandomFault(SimulatedSites world, SplittableRandom random) {
    Node node = world.nodes.get(random.nextInt(world.nodes.size()));
    String other = "s" + random.nextInt(4);
    if (!node.peer().alive()) {
      world.restart(node);
      return;
    }
    switch (random.nextInt(4)) {
      case 0 -> world.network.kill(node.peer());
      case 1 -> world.relaunch(node);
      case 2 -> world.canDial = (from, to) -> true;
      default -> {
        world.canDial =
            world.canDial.and(
                (from, to) -> !List.of(from, to).containsAll(List.of(node.site, other)));
        world.enforceLayout();
      }
    }
  }
}
