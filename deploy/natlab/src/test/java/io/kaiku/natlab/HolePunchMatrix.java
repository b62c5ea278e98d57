package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Tests hole punching between every pair of NAT types, over TCP and QUIC. */
@Command(
    name = "matrix",
    description = "Tests hole punching between all pairs of NATs, over TCP and QUIC.")
final class HolePunchMatrix implements Callable<Integer> {
  private static final List<String> TRANSPORTS = List.of("tcp", "quic");

  /**
   * The JVMs that start at a time. Each also waits for its relay, but all at once would time out.
   */
  private static final int STARTING = 3;

  private static final String CONE = "port-restricted cone NAT";

  /** Maps each NAT type of the lab to the classification that a peer behind it must report. */
  static final Map<String, String> KINDS = new LinkedHashMap<>();

  static {
    KINDS.put("public", "open host");
    KINDS.put("firewall", "firewall");
    KINDS.put("full-cone", "restricted or full cone NAT");
    KINDS.put("restricted", "restricted or full cone NAT");
    KINDS.put("port-restricted", CONE);
    KINDS.put("other-port", CONE);
    KINDS.put("address-dependent", "symmetric NAT");
    KINDS.put("sequential", "sequential symmetric NAT");
    KINDS.put("random", "symmetric NAT");
    KINDS.put("no-udp", CONE);
    KINDS.put("double", CONE);
    KINDS.put("reset", CONE);
    KINDS.put("naive", CONE);
  }

  private static final Set<String> PERMISSIVE_FILTERING =
      Set.of("public", "full-cone", "restricted");
  private static final Set<String> UNPREDICTABLE_PORTS = Set.of("address-dependent", "random");

  @Option(
      names = "--from",
      split = ",",
      paramLabel = "KIND",
      description = "NAT types of the dialers (default: all).")
  private List<String> rows = new ArrayList<>(KINDS.keySet());

  @Option(
      names = "--to",
      split = ",",
      paramLabel = "KIND",
      description = "NAT types of the listeners (default: all).")
  private List<String> columns = new ArrayList<>(KINDS.keySet());

  private record Site(String kind, PeerProcess process) {
    /**
     * Waits until the site's peer for a transport has a reservation and has classified its NAT, and
     * returns its ID.
     */
    String id(int transport) {
      String nat = kind.equals("no-udp") && transport == 1 ? "" : KINDS.get(kind);
      return process
          .await(
              "the diagnosis '" + nat + "' over " + TRANSPORTS.get(transport),
              event ->
                  event.path("index").asInt(-1) == transport
                      && event.path("nat").asText().equals(nat))
          .path("id")
          .asText();
    }
  }

  private final List<String> failures = new ArrayList<>();
  private final List<PeerProcess> started = new ArrayList<>();

  @Override
  public Integer call() {
    // The default relay limits are too low for this many long-lived circuits per peer.
    List<PeerProcess> servers =
        IntStream.rangeClosed(1, 3)
            .mapToObj(site -> Lab.kaiku(Lab.site(site, "public"), "relay --json --unlimited"))
            .toList();
    List<String> seeds =
        IntStream.range(0, 3).mapToObj(i -> Lab.tcp(i + 1, servers.get(i))).toList();
    String overTcp = String.join(",", seeds);
    String overQuic = overTcp.replaceFirst("(.*)/tcp/4001", "$1/udp/4001/quic-v1");
    List<Site> dialers = rows.stream().map(kind -> site(kind, overTcp, overQuic)).toList();
    List<Site> listeners = columns.stream().map(kind -> site(kind, overTcp, overQuic)).toList();
    for (int transport = 0; transport < TRANSPORTS.size(); transport++) {
      table(transport, seeds.getFirst(), dialers, listeners);
    }
    failures.forEach(System.out::println);
    return failures.isEmpty() ? 0 : 1;
  }

  private Site site(String kind, String... peers) {
    if (started.size() >= STARTING) {
      started.get(started.size() - STARTING).await("a reservation", PeerProcess.is("reserved"));
    }
    started.add(Lab.java(Lab.site(4 + started.size(), kind), HolePunchProcess.class, peers));
    return new Site(kind, started.getLast());
  }

  private void table(int transport, String relay, List<Site> dialers, List<Site> listeners) {
    System.out.printf(Locale.ROOT, "%n%-18s", TRANSPORTS.get(transport));
    listeners.forEach(site -> System.out.printf(Locale.ROOT, "%7.6s", site.kind));
    List<Long> times = new ArrayList<>();
    int punchable = 0;
    int wasted = 0;
    for (Site from : dialers) {
      System.out.printf(Locale.ROOT, "%n%-18s", from.kind);
      for (Site to : listeners) {
        String address = relay + "/p2p-circuit/p2p/" + to.id(transport);
        var unused = from.id(transport);
        JsonNode result =
            from.process.request(transport + " " + address, PeerProcess.has("address", address));
        boolean direct = result.path("direct").asBoolean();
        boolean possible = canBePunched(from.kind, to.kind, transport);
        punchable += possible ? 1 : 0;
        wasted += possible ? 0 : result.path("failed").asInt();
        if (direct) {
          times.add(result.path("ms").asLong());
        } else if (possible) {
          failures.add(from.kind + " to " + to.kind + " is not direct: " + result.path("attempts"));
        }
        System.out.printf(
            Locale.ROOT,
            "%7s",
            direct
                ? result.path("ms")
                : possible ? "FAILED" : result.path("failed").asInt() > 0 ? "wasted" : "relay");
      }
    }
    int unpunchable = dialers.size() * listeners.size() - punchable;
    Collections.sort(times);
    System.out.printf(
        Locale.ROOT,
        "%n%d of %d punchable pairs are direct after the first attempt, a median of %d ms after"
            + " CONNECT;%n%d other pairs stay relayed, after %d wasted attempts%n",
        times.size(),
        punchable,
        times.isEmpty() ? 0 : times.get(times.size() / 2),
        unpunchable,
        wasted);
    if (wasted > 0.3 * unpunchable) {
      failures.add("wasted attempts exceed a tenth of go-libp2p's three per pair");
    }
  }

  static boolean canBePunched(String one, String other, int transport) {
    List<String> both = List.of(one, other);
    if (transport == 1 && both.contains("no-udp")) {
      return false;
    }
    return !Collections.disjoint(both, PERMISSIVE_FILTERING)
        || (Collections.disjoint(both, UNPREDICTABLE_PORTS)
            && Collections.frequency(both, "sequential") < 2);
  }
}
