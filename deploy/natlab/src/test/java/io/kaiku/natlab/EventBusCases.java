package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Cases in which services behind NATs exchange events while their network paths change. No event
 * may be lost, duplicated or reordered.
 */
final class EventBusCases {
  private EventBusCases() {}

  /**
   * Services whose NATs prevent hole punching stay on limited relay circuits, which the relay
   * closes repeatedly.
   */
  @Command(
      name = "data-centres",
      description =
          "Three data centres behind NATs join through one seed; relays fail while events flow.")
  static final class DataCentres implements Runnable {
    @Override
    public void run() {
      PeerProcess seed = Lab.relay(1);
      PeerProcess spare =
          Lab.kaiku(Lab.site(2, "public"), "relay", "--json", "--seed", Lab.tcp(1, seed));
      List<PeerProcess> all =
          List.of(
              service(3, "port-restricted", "eu"),
              service(4, "double", "us"),
              service(5, "random", "ap"));
      all.forEach(service -> service.command("publish 2"));
      Lab.step(
          "each has found both relays", () -> all.forEach(one -> awaitField(one, "relays", 2)));
      Lab.step("events flow", () -> awaitEventFlow(all));
      Lab.step(
          "eu and us have punched a hole, ap is relayed",
          () -> awaitField(all.getFirst(), "relayed", 1));
      seed.kill();
      Lab.step("the seed is killed, events flow", () -> awaitEventFlow(all));
      Lab.kaiku("host1", "relay", "--json", "--seed", Lab.tcp(2, spare));
      Lab.step("a new relay is found", () -> all.forEach(one -> awaitField(one, "relays", 2)));
      awaitEventFlow(all);
      Lab.sh("ip -n host2 link set eth0 down");
      Lab.step(
          "the other relay's link goes down",
          () -> all.forEach(one -> awaitField(one, "relays", 1)));
      awaitEventFlow(all);
      verifyExactlyOnce(all);
    }

    private static PeerProcess service(int site, String nat, String name) {
      return Lab.java(Lab.site(site, nat), EventBusProcess.class, name, "", "45.1.0.2:4001");
    }
  }

  /** Applies network faults to the NAT in front of a service. */
  @Command(
      name = "faults",
      description =
          "A NAT loses its mappings, changes its address, runs out of mappings and goes offline.")
  static final class Faults implements Runnable {
    @Option(names = "--quic", description = "Use QUIC instead of TCP.")
    private boolean quic;

    @Override
    public void run() {
      String port = quic ? "/udp/4001/quic-v1" : "/tcp/4001";
      String listen = "kaiku.node.listen = [\"/ip4/0.0.0.0" + port + "\"]";
      PeerProcess outside = Lab.java(Lab.site(1, "public"), EventBusProcess.class, "eu", listen);
      outside.await("its start", PeerProcess.is("state"));
      PeerProcess inside =
          Lab.java(
              Lab.site(2, "full-cone"),
              EventBusProcess.class,
              "us",
              listen,
              "/ip4/45.1.0.2" + port);
      List<PeerProcess> both = List.of(outside, inside);
      both.forEach(service -> service.command("publish 1"));
      Lab.step("its public address is advertised", () -> awaitAdvertised(inside, "45.2.0.2", true));
      awaitEventFlow(both);

      Lab.sh("\"$LAB\" renumber 2");
      Lab.step("the router has another address: events flow", () -> awaitEventFlow(both));
      Lab.step("the new address is advertised", () -> awaitAdvertised(inside, "45.2.0.9", true));
      Lab.step("the old address is withdrawn", () -> awaitAdvertised(inside, "45.2.0.2", false));

      Lab.sh("\"$LAB\" site 2 random; \"$LAB\" forget 2");
      Lab.step("the NAT assigns new ports to all flows: events flow", () -> awaitEventFlow(both));

      Lab.sh(
          "ip netns exec router2 nft 'add chain lab full { type filter hook forward priority 0; ct"
              + " state new ct count over 3 drop; }'; \"$LAB\" forget 2");
      Lab.step(
          "the NAT does so again and allows only three flows: events flow",
          () -> awaitEventFlow(both));

      Lab.sh("ip -n router2 link set wan down");
      Lab.step(
          "the router's link goes down: both services detect it",
          () -> both.forEach(one -> awaitField(one, "connected", 0)));

      // Renumbering restores the default route, which was deleted with the link.
      Lab.sh("ip -n router2 link set wan up; \"$LAB\" renumber 2");
      Lab.step("the link comes back: events flow", () -> awaitEventFlow(both));
      verifyExactlyOnce(both);
    }
  }

  /**
   * Checks that both ends detect a silent link failure between private addresses, and recover the
   * events published during it.
   */
  @Command(name = "cable", description = "The link between two services on one LAN fails silently.")
  static final class Cable implements Runnable {
    @Override
    public void run() {
      String host = Lab.site(1, "full-cone");
      Lab.sh("\"$LAB\" neighbour 1");
      PeerProcess one =
          Lab.java(
              "neighbour1",
              EventBusProcess.class,
              "eu",
              "kaiku.node.listen = [\"/ip4/0.0.0.0/tcp/4001\"]");
      one.await("its start", PeerProcess.is("state"));
      List<PeerProcess> both =
          List.of(
              one,
              Lab.java(
                  host,
                  EventBusProcess.class,
                  "us",
                  "kaiku.node.listen = []",
                  "/ip4/192.168.1.3/tcp/4001"));
      both.forEach(service -> service.command("publish 1"));
      awaitEventFlow(both);

      for (String end : List.of(host, "neighbour1")) {
        Lab.sh(
            "ip netns exec "
                + end
                + " nft 'add table cut; add chain cut in { type filter hook input priority 0;"
                + " policy drop; }'");
      }
      Lab.step(
          "both services detect it",
          () -> both.forEach(service -> awaitField(service, "connected", 0)));

      for (String end : List.of(host, "neighbour1")) {
        Lab.sh("ip netns exec " + end + " nft delete table cut");
      }
      Lab.step("the link comes back: events flow", () -> awaitEventFlow(both));
      verifyExactlyOnce(both);
    }
  }

  static void awaitAdvertised(PeerProcess service, String host, boolean advertised) {
    Lab.awaitState(
        service,
        (advertised ? "advertised " : "withdrawn ") + host,
        state -> state.path("addresses").asText().contains("/" + host + "/") == advertised);
  }

  static void awaitField(PeerProcess service, String field, int value) {
    Lab.awaitState(service, field + " = " + value, state -> state.path(field).asInt() == value);
  }

  /**
   * Waits until each service has received what the other services have published so far, plus half
   * a second of further events.
   */
  private static void awaitEventFlow(List<PeerProcess> services) {
    for (var each : expected(services, true).entrySet()) {
      int minimum = each.getValue() + 25 * (services.size() - 1);
      Lab.awaitState(
          each.getKey(), "handled " + minimum, state -> state.path("handled").asInt() >= minimum);
    }
  }

  private static void verifyExactlyOnce(List<PeerProcess> services) {
    services.forEach(service -> service.command("pause"));
    Map<PeerProcess, Integer> expected = expected(services, false);
    Lab.step(
        "all events were handled, once and in order: " + expected.values(),
        () ->
            expected.forEach(
                (service, count) -> {
                  JsonNode state =
                      Lab.awaitState(
                          service,
                          "handled " + count,
                          latest -> latest.path("handled").asInt() == count);
                  if (state.path("duplicates").asInt() + state.path("outOfOrder").asInt() > 0) {
                    throw service.failed("handled events twice or out of order");
                  }
                }));
  }

  /**
   * Waits until all services are publishing or all are paused, and returns for each service the
   * number of events that the other services have published.
   */
  private static Map<PeerProcess, Integer> expected(
      List<PeerProcess> services, boolean publishing) {
    Map<PeerProcess, Integer> counts = new LinkedHashMap<>();
    for (PeerProcess service : services) {
      counts.put(
          service,
          Lab.awaitState(
                  service,
                  "publishing = " + publishing,
                  state -> state.path("publishing").asBoolean() == publishing)
              .path("published")
              .asInt());
    }
    int all = counts.values().stream().mapToInt(count -> count).sum();
    counts.replaceAll((service, own) -> all - own);
    return counts;
  }
}
