package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Tests calls between personas behind NATs, and compares their time with that of DCUtR through a
 * relay.
 */
@Command(
    name = "calls",
    description =
        "Tests hole punches that are signalled over a topic or a slow ledger, next to DCUtR.")
final class CallMatrix implements Callable<Integer> {
  static final long MAX_LEDGER_DELAY_MS = 8_000;

  private static final long MIN_LEDGER_DELAY_MS = 3_000;
  private static final double MAX_TIME_RATIO = 1.5;

  /** The mesh of a seed has room for all personas. */
  private static final List<String> SEED_OPTIONS =
      Stream.concat(Lab.SMALL_JVM.stream(), Stream.of("-Dkaiku.gossipsub.mesh.d-high=64")).toList();

  /** Longer than the first attempt of a call, and shorter than the time until the second. */
  private static final long CUT_SECONDS = 30;

  @Option(
      names = "--from",
      split = ",",
      paramLabel = "KIND",
      description = "NAT types of the callers (default: ${DEFAULT-VALUE}).")
  private List<String> rows = List.of("port-restricted", "sequential", "random");

  @Option(
      names = "--to",
      split = ",",
      paramLabel = "KIND",
      description = "NAT types of the callees (default: ${DEFAULT-VALUE}).")
  private List<String> columns = List.of("restricted", "port-restricted", "naive");

  @Option(names = "--quic", description = "Use QUIC instead of TCP.")
  private boolean quic;

  @Option(
      names = "--ledger",
      description = "Signal over a ledger with 3 to 8 s of delay instead of a topic.")
  private boolean ledger;

  @Option(
      names = "--fallback",
      description = "Give the personas a relay, and call the pairs that cannot be punched too.")
  private boolean fallback;

  @Option(
      names = "--retry",
      description = "Then call the first pair again, and drop the packets of its first hole punch.")
  private boolean retry;

  @Option(names = "--all", description = "Use all NAT types on both sides. This starts 30 JVMs.")
  private boolean all;

  private record Site(int number, String kind, PeerProcess process) {}

  private final List<String> failures = new ArrayList<>();
  private final List<Site> sites = new CopyOnWriteArrayList<>();
  private final List<Long> callTimes = new ArrayList<>();
  private final List<Long> dcutrTimes = new ArrayList<>();

  @Override
  public Integer call() {
    Lab.require(
        !retry || !fallback, "--retry excludes --fallback, whose relay would take the call");

    if (all) {
      rows =
          HolePunchMatrix.KINDS.keySet().stream()
              .filter(kind -> !quic || !kind.equals("no-udp"))
              .toList();
      columns = rows;
    }
    List<String> seeds = IntStream.rangeClosed(1, 3).mapToObj(this::seed).toList();
    List<Site> callers = rows.stream().map(kind -> site(kind, seeds)).toList();
    List<Site> callees = columns.stream().map(kind -> site(kind, seeds)).toList();
    if (!ledger) {
      warmUp(seeds);
    }
    System.out.printf(Locale.ROOT, "%-18s %-18s %8s %8s%n", "caller", "callee", "call", "DCUtR");
    for (Site from : callers) {
      callees.forEach(to -> compare(from, to, seeds.getFirst()));
    }
    if (!callTimes.isEmpty()) {
      long call = median(callTimes);
      long dcutr = median(dcutrTimes);
      System.out.printf(
          Locale.ROOT,
          "%d pairs are direct both ways, in a median of %d ms by a call and %d ms by DCUtR%n",
          callTimes.size(),
          call,
          dcutr);
      double[] ratios =
          IntStream.range(0, callTimes.size())
              .mapToDouble(i -> (double) callTimes.get(i) / dcutrTimes.get(i))
              .sorted()
              .toArray();
      System.out.printf(
          Locale.ROOT,
          "the ratio per pair is %.2f at the median and %.2f at most; %d are above %.1f%n",
          ratios[ratios.length / 2],
          ratios[ratios.length - 1],
          Arrays.stream(ratios).filter(ratio -> ratio > MAX_TIME_RATIO).count(),
          MAX_TIME_RATIO);
      if (!ledger && call > MAX_TIME_RATIO * dcutr) {
        failures.add("a call takes more than " + MAX_TIME_RATIO + " times as long as DCUtR");
      }
    }
    if (retry) {
      retry(callers.getFirst(), callees.getFirst());
    }
    failures.forEach(System.out::println);
    return failures.isEmpty() ? 0 : 1;
  }

  private String seed(int number) {
    PeerProcess seed =
        PeerProcess.start(
            "seed",
            Lab.javaCommand(Lab.site(number, "public"), SEED_OPTIONS, io.kaiku.app.Main.class),
            ("relay --json --unlimited --signature-policy nosign --topic " + CallProcess.TOPIC)
                .split(" "));
    String address = Lab.tcp(number, seed);
    return quic ? address.replace("/tcp/4001", "/udp/4001/quic-v1") : address;
  }

  private Site site(String kind, List<String> seeds) {
    int number = seeds.size() + sites.size() + 1;
    String namespace = Lab.site(number, kind);
    var site =
        new Site(
            number,
            kind,
            Lab.java(
                namespace,
                CallProcess.class,
                ledger ? "ledger" : "topic",
                String.join(",", seeds),
                String.valueOf(fallback)));
    sites.add(site);
    var unused = state(site); // start one JVM at a time
    if (ledger) {
      keepLedger(site.process);
    }
    return site;
  }

  /** Waits until the site has classified its NAT. */
  private JsonNode state(Site site) {
    String nat = HolePunchMatrix.KINDS.get(site.kind);
    return site.process.await(
        "the diagnosis '" + nat + "'",
        PeerProcess.has("nat", nat).and(PeerProcess.has("peerNat", nat)));
  }

  /** Delivers each entry of one process to all processes, after a random delay. */
  private void keepLedger(PeerProcess writer) {
    var random = new SplittableRandom(sites.size());
    var copied = new AtomicInteger();
    Lab.every(
        20,
        () -> {
          List<JsonNode> entries = writer.events(PeerProcess.is("entry"));
          for (JsonNode entry : entries.subList(copied.getAndSet(entries.size()), entries.size())) {
            CompletableFuture.delayedExecutor(
                    random.nextLong(MIN_LEDGER_DELAY_MS, MAX_LEDGER_DELAY_MS),
                    TimeUnit.MILLISECONDS)
                .execute(
                    () ->
                        sites.forEach(
                            site -> site.process.command("entry " + entry.path("hex").asText())));
          }
        });
  }

  /** Lets each site connect once in both ways, so that no time includes class loading. */
  private void warmUp(List<String> seeds) {
    List<Site> cold = List.copyOf(sites);
    Site other = site("public", seeds);
    for (Site site : cold) {
      boolean isCaller = site.number <= seeds.size() + rows.size();
      var unused = connect(isCaller ? site : other, isCaller ? other : site, seeds.getFirst());
    }
  }

  /** Returns the results of a call and of DCUtR. */
  private List<JsonNode> connect(Site from, Site to, String relay) {
    return List.of(
        run(from, "call " + state(to).path("card").asText()),
        run(from, "dial " + relay + "/p2p-circuit/p2p/" + state(to).path("peer").asText()));
  }

  private void compare(Site from, Site to, String relay) {
    boolean isPunchable = HolePunchMatrix.canBePunched(from.kind, to.kind, quic ? 1 : 0);
    boolean isStale = ledger && (from.kind.equals("sequential") || to.kind.equals("sequential"));
    boolean mustBeDirect = isPunchable && !isStale;
    if (!mustBeDirect && !fallback) {
      System.out.printf(Locale.ROOT, "%-18s %-18s needs a relay%n", from.kind, to.kind);
      return;
    }
    List<JsonNode> results = connect(from, to, relay);
    JsonNode call = results.getFirst();
    JsonNode dcutr = results.getLast();
    System.out.printf(
        Locale.ROOT, "%-18s %-18s %8s %8s%n", from.kind, to.kind, cell(call), cell(dcutr));
    if (call.has("error") || (mustBeDirect && !call.path("direct").asBoolean())) {
      failures.add(from.kind + " to " + to.kind + ": " + call);
    } else if (call.path("direct").asBoolean() && dcutr.path("direct").asBoolean()) {
      callTimes.add(call.path("ms").asLong());
      dcutrTimes.add(dcutr.path("ms").asLong());
    }
  }

  private void retry(Site from, Site to) {
    String rule =
        "priority 0 from 45." + from.number + ".0.0/16 to 45." + to.number + ".0.0/16 blackhole";
    String command = "call " + state(to).path("card").asText() + " again";
    Lab.sh("ip rule add " + rule);
    from.process.command(command);
    Lab.sh("sleep " + CUT_SECONDS + "; ip rule delete " + rule);
    JsonNode result = resultOf(from, command);
    System.out.println("with the first hole punch dropped: " + result);
    if (!result.path("direct").asBoolean() || result.path("ms").asLong() < CUT_SECONDS * 1_000) {
      failures.add("no second hole punch has connected the call");
    }
  }

  private static JsonNode run(Site site, String command) {
    site.process.command(command);
    return resultOf(site, command);
  }

  private static JsonNode resultOf(Site site, String command) {
    return site.process.await("a result", PeerProcess.has("command", command)).path("result");
  }

  private static String cell(JsonNode result) {
    return result.has("error")
        ? "FAILED"
        : result.path("direct").asBoolean() ? result.path("ms").asText() : "relay";
  }

  private static long median(List<Long> times) {
    return times.stream().sorted().toList().get(times.size() / 2);
  }
}
