package io.kaiku.natlab;

import io.kaiku.interop.PeerProcess;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.History;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Cases in which services behind NATs exchange events while their network paths change. No event
 * may be lost, duplicated or reordered.
 */
final class EventBusCases {
  private static final int RATE = 50;

  private EventBusCases() {}

  /**
   * Services whose NATs prevent hole punching stay on limited relay circuits, which the relay
   * closes repeatedly.
   */
  @Command(
      name = "data-centres",
      description =
          "Three data centres behind NATs join through one seed; relays fail while events flow.")
  static final class DataCentres extends FaultCase {
    @Override
    public Integer call() throws IOException {
      return runOnce(this::run);
    }

    private void run(LabCluster<String> cluster) {
      PeerProcess seed = Lab.relay(1);
      PeerProcess spare =
          Lab.kaiku(Lab.site(2, "public"), "relay --json --seed " + Lab.tcp(1, seed));
      start(cluster, "eu", Lab.site(3, "port-restricted"), "", "45.1.0.2:4001");
      start(cluster, "us", Lab.site(4, "double"), "", "45.1.0.2:4001");
      start(cluster, "ap", Lab.site(5, "random"), "", "45.1.0.2:4001");
      List<String> all = List.of("eu", "us", "ap");
      publish(cluster, all);
      Lab.step("each has found both relays", () -> cluster.awaitField(all, "relays", 2));
      Lab.step("events flow", () -> awaitEventFlow(cluster, all));
      Lab.step(
          "eu and us have punched a hole, ap is relayed",
          () -> cluster.awaitField(List.of("eu"), "relayed", 1));
      seed.kill();
      Lab.step("the seed is killed, events flow", () -> awaitEventFlow(cluster, all));
      Lab.kaiku("host1", "relay --json --seed " + Lab.tcp(2, spare));
      Lab.step("a new relay is found", () -> cluster.awaitField(all, "relays", 2));
      awaitEventFlow(cluster, all);
      Lab.sh("ip -n host2 link set eth0 down");
      Lab.step("the other relay's link goes down", () -> cluster.awaitField(all, "relays", 1));
      awaitEventFlow(cluster, all);
      verifyExactlyOnce(cluster, all);
    }
  }

  /** Applies network faults to the NAT in front of a service. */
  @Command(
      name = "faults",
      description =
          "A NAT loses its mappings, changes its address, runs out of mappings and goes offline.")
  static final class Faults extends FaultCase {
    @Option(names = "--quic", description = "Use QUIC instead of TCP.")
    private boolean quic;

    @Override
    public Integer call() throws IOException {
      return runOnce(this::run);
    }

    private void run(LabCluster<String> cluster) {
      String port = quic ? "/udp/4001/quic-v1" : "/tcp/4001";
      String listen = "kaiku.node.listen = [\"/ip4/0.0.0.0" + port + "\"]";
      start(cluster, "eu", Lab.site(1, "public"), listen);
      cluster.await("eu has started", cluster.on("eu")::isIdle);
      start(cluster, "us", Lab.site(2, "full-cone"), listen, "/ip4/45.1.0.2" + port);
      List<String> both = List.of("eu", "us");
      publish(cluster, both);
      Lab.step(
          "its public address is advertised", () -> awaitAdvertised(cluster, "45.2.0.2", true));
      awaitEventFlow(cluster, both);

      Lab.sh("\"$LAB\" renumber 2");
      Lab.step("the router has another address: events flow", () -> awaitEventFlow(cluster, both));
      Lab.step("the new address is advertised", () -> awaitAdvertised(cluster, "45.2.0.9", true));
      Lab.step("the old address is withdrawn", () -> awaitAdvertised(cluster, "45.2.0.2", false));

      Lab.sh("\"$LAB\" site 2 random; \"$LAB\" forget 2");
      Lab.step(
          "the NAT assigns new ports to all flows: events flow",
          () -> awaitEventFlow(cluster, both));

      Lab.sh(
          "ip netns exec router2 nft 'add chain lab full { type filter hook forward priority 0; ct"
              + " state new ct count over 3 drop; }'; \"$LAB\" forget 2");
      Lab.step(
          "the NAT does so again and allows only three flows: events flow",
          () -> awaitEventFlow(cluster, both));

      Lab.sh("ip -n router2 link set wan down");
      Lab.step(
          "the router's link goes down: both services detect it",
          () -> cluster.awaitField(both, "connected", 0));

      // Renumbering restores the default route, which was deleted with the link.
      Lab.sh("ip -n router2 link set wan up; \"$LAB\" renumber 2");
      Lab.step("the link comes back: events flow", () -> awaitEventFlow(cluster, both));
      verifyExactlyOnce(cluster, both);
    }
  }

  /**
   * Checks that both ends detect a silent link failure between private addresses, and recover the
   * events published during it.
   */
  @Command(name = "cable", description = "The link between two services on one LAN fails silently.")
  static final class Cable extends FaultCase {
    @Override
    public Integer call() throws IOException {
      return runOnce(this::run);
    }

    private void run(LabCluster<String> cluster) {
      String host = Lab.site(1, "full-cone");
      Lab.sh("\"$LAB\" neighbour 1");
      start(cluster, "eu", "neighbour1", "kaiku.node.listen = [\"/ip4/0.0.0.0/tcp/4001\"]");
      cluster.await("eu has started", cluster.on("eu")::isIdle);
      start(cluster, "us", host, "kaiku.node.listen = []", "/ip4/192.168.1.3/tcp/4001");
      List<String> both = List.of("eu", "us");
      publish(cluster, both);
      awaitEventFlow(cluster, both);

      for (String end : List.of(host, "neighbour1")) {
        Lab.nft(
            end,
            "add table cut; add chain cut in { type filter hook input priority 0; policy drop; }");
      }
      Lab.step("both services detect it", () -> cluster.awaitField(both, "connected", 0));

      for (String end : List.of(host, "neighbour1")) {
        Lab.sh("ip netns exec " + end + " nft delete table cut");
      }
      Lab.step("the link comes back: events flow", () -> awaitEventFlow(cluster, both));
      verifyExactlyOnce(cluster, both);
    }
  }

  /** Starts a service that is named like its data centre, and reports the state of its network. */
  static void start(
      LabCluster<String> cluster, String name, String namespace, String settings, String... seeds) {
    var bus = new BusSetup(name, "", List.of(seeds), null, settings);
    cluster.start(name, namespace, Lab.SMALL_JVM, Service.Setup.of(List.of(bus)), "watch-network");
  }

  /** Has all services subscribe, and publish once they know each other's subscriptions. */
  private static void publish(LabCluster<String> cluster, List<String> services) {
    cluster.executeAll(services, "subscribe");
    cluster.executeAll(services, "await-subscribers " + (services.size() - 1));
    cluster.executeAll(services, "rate NUMBERED " + RATE);
  }

  private static void awaitAdvertised(LabCluster<String> cluster, String host, boolean advertised) {
    cluster.await(
        host + (advertised ? " is advertised" : " is withdrawn"),
        () -> cluster.on("us").text("addresses").contains("/" + host + "/") == advertised);
  }

  /** Waits until each service has what all have published so far, plus half a second of events. */
  private static void awaitEventFlow(LabCluster<String> cluster, List<String> services) {
    Map<String, Long> sent =
        services.stream()
            .collect(Collectors.toMap(name -> name, name -> cluster.on(name).get("sent")));
    sent.forEach(
        (sender, count) ->
            cluster.await(
                "the events of " + sender + " flow",
                () ->
                    cluster.all(
                        services,
                        service -> Service.positionOf(service, sender) >= count + RATE / 2)));
  }

  private static void verifyExactlyOnce(LabCluster<String> cluster, List<String> services) {
    cluster.executeAll(services, "pause");
    var history = History.of(/* isOrdered= */ false);
    Runnable reader = cluster.reader(history::record);
    Lab.step(
        "all " + cluster.total("sent") + " events were handled, once and in order",
        () ->
            cluster.awaitNone(
                "all events have arrived",
                () -> {
                  reader.run();
                  return history.numbered.verdicts().stream()
                      .filter(verdict -> !verdict.isComplete())
                      .map(String::valueOf)
                      .toList();
                }));
  }
}
