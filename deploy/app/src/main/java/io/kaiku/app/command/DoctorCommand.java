package io.kaiku.app.command;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.command.DoctorReport.Status;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Addresses;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PingSummary;
import io.kaiku.streams.Standby;
import io.kaiku.streams.internal.spi.GroupReport;
import io.kaiku.streams.internal.spi.KeeperGroups;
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
        "Diagnose this host, its NAT, the connection to a peer and the paths between data centres,"
            + " and suggest remedies. Exits with 1 if a check fails.",
    footer = {"", "Example: kaiku doctor relay.example.org:4001 --stun stun.example.org"})
public final class DoctorCommand implements Callable<Integer> {
  /** How long to wait for the adverts of standbys, which a network without any never sends. */
  private static final long ADVERTS_S = 1;

  @Parameters(
      paramLabel = "ADDR",
      arity = "0..1",
      description =
          "A peer to connect to, as a multiaddr or host:port. It also reports this host's observed"
              + " address.")
  private @Nullable String address;

  @Option(
      names = "--lifetime",
      converter = TimeConverter.Seconds.class,
      paramLabel = "SECONDS",
      description =
          "With --stun: spend up to this long measuring how long the NAT keeps an idle mapping.")
  private Duration lifetime = Duration.ZERO;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    Optional<Multiaddr> target =
        Optional.ofNullable(address).map(text -> Addresses.parse("ADDR", text));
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
          live.dialTimeoutS(DoctorReport.CHECK_TIMEOUT_S) + Math.max(0, lifetime.toSeconds()));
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
        nat.checkStun(lifetime);
        nat.checkPortMapping();
      }
      checkStandbys(peer, report);
      SiteChecks.check(peer, report);
      checkKeepers(new KeeperGroups(peer), report);
    }
    return report.hasFailed() ? ExitCode.FAILED : ExitCode.OK;
  }

  /** Reports the standbys whose adverts the connected peers have sent. */
  private void checkStandbys(Peer peer, DoctorReport report) {
    if (address != null || options.hasSeeds()) {
      DoctorReport.await(ADVERTS_S, () -> !peer.standbys().isEmpty());
    }
    for (Standby standby : peer.standbys()) {
      if (!standby.peer().equals(peer.id())) {
        boolean isServing = standby.state() == Standby.State.SERVING;
        report.add(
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

  /**
   * Reports the keeper groups. Their faults are warnings, because they are not those of this host.
   */
  private static void checkKeepers(KeeperGroups groups, DoctorReport report) {
    if (!groups.isAnyKnown()) {
      return;
    }
    try {
      for (GroupReport group : groups.status("")) {
        // A keeper of release 1.2 needs no group for topics that have publisher order.
        Status otherwise = group.role() == GroupReport.Role.WAITING ? Status.NOTE : Status.WARN;
        report.add(
            group.isHealthy() ? Status.OK : otherwise,
            "keepers",
            group.summary() + (group.isHealthy() ? "" : "; see `kaiku group status`"));
        group.warnings().forEach(warning -> report.add(Status.WARN, "keepers", warning));
      }
    } catch (DurableException e) {
      report.add(Status.WARN, "keepers", e.reason());
    }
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
  }
}
