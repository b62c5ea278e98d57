package io.kaiku.natlab;

import io.kaiku.interop.PeerProcess;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Services behind NATs exchange events while their ways change: none is lost, none comes twice. */
final class EventBusCases {
  private EventBusCases() {}

  /** The pair that cannot be punched lives on limited circuits, which are cut again and again. */
  @Command(
      name = "data-centres",
      description = "Three data centres behind NATs join by one seed; a relay dies amid events.")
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
      Lab.step("each has found both relays", () -> all.forEach(one -> until(one, "relays", 2)));
      Lab.step("events flow", () -> flow(all));
      Lab.step(
          "eu and us have punched a hole, ap is relayed",
          () -> until(all.getFirst(), "relayed", 1));
      seed.kill();
      Lab.step("the seed is killed, events flow", () -> flow(all));
      Lab.kaiku("host1", "relay", "--json", "--seed", Lab.tcp(2, spare));
      Lab.step("a new relay is found", () -> all.forEach(one -> until(one, "relays", 2)));
      flow(all);
      Lab.sh("ip -n host2 link set eth0 down");
      Lab.step(
          "the cable of the other is pulled", () -> all.forEach(one -> until(one, "relays", 1)));
      flow(all);
      count(all);
    }

    private static PeerProcess service(int site, String nat, String name) {
      return Lab.java(Lab.site(site, nat), EventBusProcess.class, name, "", "45.1.0.2:4001");
    }
  }

  /** Cases NW6, NW8 and NW9. */
  @Command(
      name = "faults",
      description =
          "A NAT forgets its flows, gets another address, has no room; a cable is pulled.")
  static final class Faults implements Runnable {
    @Option(names = "--quic", description = "Over QUIC, in place of TCP.")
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
      Lab.step("its public address is advertised", () -> advertises(inside, "45.2.0.2", true));
      flow(both);

      Lab.sh("\"$LAB\" renumber 2");
      Lab.step("the router has another address: events flow", () -> flow(both));
      Lab.step("the new address is advertised", () -> advertises(inside, "45.2.0.9", true));
      Lab.step("the old one is not", () -> advertises(inside, "45.2.0.2", false));

      Lab.sh("\"$LAB\" site 2 random; \"$LAB\" forget 2");
      Lab.step("it gives all flows other ports: events flow", () -> flow(both));

      Lab.sh(
          "ip netns exec router2 nft 'add chain lab full { type filter hook forward priority 0; ct"
              + " state new ct count over 3 drop; }'; \"$LAB\" forget 2");
      Lab.step("again, and has room for three flows: events flow", () -> flow(both));
      count(both);

      Lab.sh("ip -n router2 link set wan down");
      Lab.step(
          "its cable is pulled: both notice",
          () -> both.forEach(one -> until(one, "connected", 0)));
    }
  }

  /** Case NW9 in a private network. */
  @Command(name = "cable", description = "A cable between two services of one LAN is pulled.")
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
      flow(both);

      for (String end : List.of(host, "neighbour1")) {
        Lab.sh(
            "ip netns exec "
                + end
                + " nft 'add table cut; add chain cut in { type filter hook input priority 0;"
                + " policy drop; }'");
      }
      Lab.step("both notice", () -> both.forEach(service -> until(service, "connected", 0)));
    }
  }

  static void advertises(PeerProcess service, String host, boolean does) {
    Lab.until(
        service,
        (does ? "advertised " : "withdrawn ") + host,
        state -> state.path("addresses").asText().contains("/" + host + "/") == does);
  }

  static void until(PeerProcess service, String field, int value) {
    Lab.until(service, field + " = " + value, state -> state.path(field).asInt() == value);
  }

  /** Until each has handled as much as the others will have published in half a second. */
  private static void flow(List<PeerProcess> services) {
    for (var each : expected(services, true).entrySet()) {
      int least = each.getValue() + 25 * (services.size() - 1);
      Lab.until(each.getKey(), "handled " + least, state -> state.path("handled").asInt() >= least);
    }
  }

  private static void count(List<PeerProcess> services) {
    services.forEach(service -> service.command("pause"));
    Map<PeerProcess, Integer> expected = expected(services, false);
    Lab.step(
        "all events were handled, once: " + expected.values(),
        () ->
            expected.forEach(
                (service, count) -> {
                  until(service, "handled", count);
                  until(service, "twice", 0);
                }));
  }

  /** For each service, what the others have published once all do, or none does. */
  private static Map<PeerProcess, Integer> expected(
      List<PeerProcess> services, boolean publishing) {
    Map<PeerProcess, Integer> counts = new LinkedHashMap<>();
    for (PeerProcess service : services) {
      counts.put(
          service,
          Lab.until(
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
