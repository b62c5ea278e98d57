package io.kaiku.app.command;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.command.DoctorReport.Status;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PingSummary;
import io.kaiku.streams.Reach;
import io.kaiku.streams.Standby;
import io.kaiku.streams.internal.AddressParser;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Diagnoses this host, its NAT and the connection to a peer, and prints a remedy for each problem.
 */
@Command(
    name = "doctor",
    description =
        "Diagnose this host, its NAT and the connection to a peer, and suggest remedies. Exits with"
            + " 1 if a check fails.",
    footer = {"", "Example: kaiku doctor relay.example.org:4001 --stun stun.example.org"})
public final class DoctorCommand implements Callable<Integer> {
  private static final long CHECK_TIMEOUT_S = 30;

  /**
   * How long a check waits for its result, in seconds. It exceeds the 5 s timeout of a dial that a
   * NAT drops, and of a request to an unresponsive gateway.
   */
  private static final long SETTLE_S = 9;

  /** How long to wait for the adverts of standbys, which a network without any never sends. */
  private static final long ADVERTS_S = 1;

  private static final int UDP_BUFFER = 4 << 20;

  @Parameters(
      paramLabel = "ADDR",
      arity = "0..1",
      description =
          "A peer to connect to, as a multiaddr or host:port. It also reports this host's observed"
              + " address.")
  private @Nullable String address;

  @Option(
      names = "--lifetime",
      paramLabel = "SECONDS",
      description =
          "With --stun: spend up to this long measuring how long the NAT keeps an idle mapping.")
  private int lifetimeSeconds;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    Optional<Multiaddr> target =
        Optional.ofNullable(address).map(text -> AddressParser.parse("ADDR", text));
    var report = new DoctorReport(outputOptions.output());
    var host = new HostChecks(report);
    host.checkClock();
    boolean direct = !options.hasProxy();
    if (direct) {
      host.checkUdpBuffers();
    } else {
      report.add(
          Status.NOTE,
          "proxy",
          "the checks of UDP, DNS and the NAT are skipped, because they would bypass the proxy");
    }
    boolean quic = direct && host.hasQuic();
    try (var live =
        CommandPeer.start(
            quic
                ? options.builder(options.wildcardAddresses(0))
                : options.builder(CommandPeer.ALL_INTERFACES))) {
      Peer peer = live.peer();
      report.setStepTimeout(
          live.dialTimeoutS(DoctorReport.CHECK_TIMEOUT_S) + Math.max(0, lifetimeSeconds));
      report.add(
          Status.OK,
          "addresses",
          peer.addresses().isEmpty()
              ? "none"
              : peer.addresses().stream()
                  .map(at -> at.withoutPeerId().toString())
                  .collect(Collectors.joining(" ")));
      if (options.hasSeeds()) {
        report.step("seeds", peer.seeded(), seed -> seed + " is reachable");
      }
      if ((!direct || host.checkDns(target)) && address != null) {
        report
            .step(
                "connect",
                peer.connect(address),
                remote -> remote + " is connected and authenticated")
            .ifPresent(remote -> checkConnection(peer, remote, report));
      }
      if (direct) {
        var nat = new NatChecks(peer, report);
        nat.checkNat();
        nat.checkStun(Duration.ofSeconds(lifetimeSeconds));
        nat.checkPortMapping();
      }
      checkStandbys(peer);
    }
    return report.hasFailed() ? ExitCode.FAILED : ExitCode.OK;
  }

  private void checkConnection(Peer peer, PeerId remote, DoctorReport report) {
    report.step(
        "identify",
        peer.identify(remote),
        result ->
            result.agentVersion()
                + result.observed().address().map(at -> " observes this host at " + at).orElse(""));
    boolean direct =
        CommandFutures.await(
            peer.reach().direct(remote), "hole punching", DoctorReport.CHECK_TIMEOUT_S);
    String path =
        peer.reach().punches().stream()
            .filter(punch -> punch.peer().equals(remote))
            .findFirst()
            .map(Object::toString)
            .orElse(
                direct
                    ? (options.hasProxy() ? "through the proxy" : "direct")
                    : "relayed, because the remote peer offered no public address for hole"
                        + " punching");
    report.add(direct ? Status.OK : Status.WARN, "path", path);
    PingSummary pings =
        CommandFutures.await(
            peer.ping(remote, 1, Duration.ZERO, each -> {}),
            "the ping",
            DoctorReport.CHECK_TIMEOUT_S);
    if (pings.answered() == 0) {
      report.add(
          Status.FAIL,
          "ping",
          "no response; the peer may be frozen or may not support the ping protocol");
    } else {
      report.add(Status.OK, "ping", pings.times().p50().toMillis() + " ms");
    }
    for (Port port : reach.ports()) {
      report(statusOf(port.nat()), "nat", port + "; " + adviceFor(port.nat()));
    }
    if (reach.ports().isEmpty()) {
      report(
          Status.NOTE,
          "nat",
          "no public peer has reported an observed address; specify one as ADDR, or preferably"
              + " three with --seed");
    } else if (reach.ports().stream().noneMatch(port -> port.kind().isQuic())) {
      report(
          Status.NOTE,
          "nat",
          "no address was observed over QUIC: UDP is blocked, or one of the peers does not listen"
              + " on QUIC");
    }
    reach
        .relays()
        .forEach(relay -> report(Status.OK, "relay", "reachable through the relay " + relay));
  }

  private void checkStun(Peer peer) {
    if ("[]".equals(peer.settings().get("kaiku.reach.stun-servers"))) {
      report(
          Status.NOTE,
          "stun",
          "skipped; use --stun HOST to test filtering, hairpinning and mapping lifetime");
      return;
    }
    for (NatDiagnosis found :
        attempt("stun", peer.reach().diagnose(Duration.ofSeconds(lifetimeSeconds))).stream()
            .toList()) {
      if (found.hosts().isEmpty()) {
        report(
            Status.WARN,
            "stun",
            "no STUN server responded; if they are running, UDP is blocked, so use TCP");
      } else {
        report(statusOf(found.nat()), "stun", found + "; " + adviceFor(found.nat()));
      }
      found.remarks().forEach(remark -> report(Status.NOTE, "stun", remark));
    }
  }

  private void checkPortMapping(Peer peer) {
    if (!"true".equals(peer.settings().get("kaiku.reach.port-mapping"))) {
      report(
          Status.NOTE,
          "mapping",
          "skipped; use --port-mapping to request port forwarding from the gateway");
      return;
    }
    awaitCondition(() -> peer.reach().mapped().isPresent());
    peer.reach()
        .mapped()
        .ifPresentOrElse(
            mapped -> {
              boolean none = mapped.addresses().isEmpty();
              report(
                  none ? Status.WARN : Status.OK,
                  "mapping",
                  (none ? "" : mapped.addresses() + " ") + mapped.how());
            },
            () ->
                report(
                    Status.NOTE,
                    "mapping",
                    "no result: this peer does not listen on a private IPv4 address, or the gateway"
                        + " is slow"));
  }

  // Checks of the network

  /** Reports the standbys whose adverts the connected peers have sent. */
  private void checkStandbys(Peer peer) {
    if (address != null || options.hasSeeds()) {
      awaitCondition(ADVERTS_S, () -> !peer.standbys().isEmpty());
    }
    for (Standby standby : peer.standbys()) {
      if (!standby.peer().equals(peer.id())) {
        boolean isServing = standby.state() == Standby.State.SERVING;
        report(
            isServing ? Status.WARN : Status.OK,
            "standby",
            standby.peer()
                + " is "
                + standby.state()
                + " in the role "
                + standby.role()
                + (isServing ? ", which has too few dedicated servers; restore them" : ""));
      }
    }
  }

  private static Status statusOf(Nat checkNat) {
    return checkNat.mapping() == Nat.Mapping.ENDPOINT_DEPENDENT ? Status.WARN : Status.OK;
  }

  private static String adviceFor(Nat checkNat) {
    if (checkNat.filtering() == Nat.Filtering.ENDPOINT_INDEPENDENT) {
      return "remote peers can dial this host";
    }
    return switch (checkNat.mapping()) {
      case NONE, ENDPOINT_INDEPENDENT, SEQUENTIAL ->
          "with a relay, hole punching works with most peers";
      case ENDPOINT_DEPENDENT ->
          "connections to most peers behind NATs stay relayed; forward a port, or run `kaiku relay"
              + " --unlimited`";
      case UNKNOWN -> "a second observing peer is needed to determine the mapping behaviour";
    };
  }

  private static void awaitCondition(BooleanSupplier condition) {
    awaitCondition(SETTLE_S, condition);
  }

  private static void awaitCondition(long seconds, BooleanSupplier condition) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    while (!condition.getAsBoolean() && System.nanoTime() - endNanos < 0) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
    }
  }

  private <T> Optional<T> step(
      String check, CompletionStage<T> future, Function<T, String> finding) {
    Optional<T> result = attempt(check, future);
    result.ifPresent(found -> report(Status.OK, check, finding.apply(found)));
    return result;
  }

  /**
   * Awaits a check and reports its failure. The exception's message already names the failed step
   * and the remedy.
   */
  private <T> Optional<T> attempt(String check, CompletionStage<T> future) {
    try {
      return Optional.of(
          CommandFutures.await(future, check, stepTimeoutS + Math.max(0, lifetimeSeconds)));
    } catch (KaikuException | CommandException e) {
      report(Status.FAIL, check, String.valueOf(e.getMessage()));
      return Optional.empty();
    }
  }

  private void report(Status status, String check, String finding) {
    failed |= status == Status.FAIL;
    String word = status.name().toLowerCase(Locale.ROOT);
    outputOptions
        .output()
        .event(
            JsonFields.event("check")
                .put("check", check)
                .put("verdict", word)
                .put("finding", finding),
            () ->
                String.format(
                    Locale.ROOT,
                    "%-4s  %-11s  %s",
                    word,
                    check,
                    finding.replaceAll("\\p{C}+", " ")));
  }
}
