package io.kaiku.app.command;

import io.kaiku.app.command.DoctorReport.Status;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.NatDiagnosis;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Reach;
import java.time.Duration;

/** The checks of {@link DoctorCommand} that concern the NAT in front of a running peer. */
final class NatChecks {
  /**
   * How long a check waits for its result, in seconds. It exceeds the 5 s timeout of a dial that a
   * NAT drops, and of a request to an unresponsive router.
   */
  private static final long SETTLE_S = 9;

  private final Peer peer;
  private final DoctorReport report;

  NatChecks(Peer peer, DoctorReport report) {
    this.peer = peer;
    this.report = report;
  }

  void checkNat() {
    Reach reach = peer.reach();
    boolean observed =
        CommandFutures.await(peer.peers(), "reading the peerstore", DoctorReport.CHECK_TIMEOUT_S)
            .stream()
            .flatMap(remote -> remote.connections().stream())
            .anyMatch(link -> link.address().scope().isFar());
    if (observed) {
      DoctorReport.await(
          SETTLE_S,
          () ->
              !reach.ports().isEmpty()
                  && reach.ports().stream()
                      .allMatch(port -> port.nat().filtering() != Nat.Filtering.UNKNOWN));
    }
    for (Port port : reach.ports()) {
      report.add(statusOf(port.nat()), "nat", port + "; " + adviceFor(port.nat()));
    }
    if (reach.ports().isEmpty()) {
      report.add(
          Status.NOTE,
          "nat",
          "no public peer has reported an observed address; specify one as ADDR, or preferably"
              + " three with --seed");
    } else if (reach.ports().stream().noneMatch(port -> port.kind().isQuic())) {
      report.add(
          Status.NOTE,
          "nat",
          "no address was observed over QUIC: UDP is blocked, or one of the peers does not listen"
              + " on QUIC");
    }
    reach
        .relays()
        .forEach(relay -> report.add(Status.OK, "relay", "reachable through the relay " + relay));
  }

  void checkStun(Duration lifetime) {
    if ("[]".equals(peer.settings().get("kaiku.reach.stun-servers"))) {
      report.add(
          Status.NOTE,
          "stun",
          "skipped; use --stun HOST to test filtering, hairpinning and mapping lifetime");
      return;
    }
    for (NatDiagnosis found :
        report.attempt("stun", peer.reach().diagnose(lifetime)).stream().toList()) {
      if (found.hosts().isEmpty()) {
        report.add(
            Status.WARN,
            "stun",
            "no STUN server responded; if they are running, UDP is blocked, so use TCP");
      } else {
        report.add(statusOf(found.nat()), "stun", found + "; " + adviceFor(found.nat()));
      }
      found.remarks().forEach(remark -> report.add(Status.NOTE, "stun", remark));
    }
  }

  void checkPortMapping() {
    if (!"true".equals(peer.settings().get("kaiku.reach.port-mapping"))) {
      report.add(
          Status.NOTE,
          "mapping",
          "skipped; use --port-mapping to request port forwarding from the router");
      return;
    }
    DoctorReport.await(SETTLE_S, () -> peer.reach().mapped().isPresent());
    peer.reach()
        .mapped()
        .ifPresentOrElse(
            mapped -> {
              boolean none = mapped.addresses().isEmpty();
              report.add(
                  none ? Status.WARN : Status.OK,
                  "mapping",
                  (none ? "" : mapped.addresses() + " ") + mapped.how());
            },
            () ->
                report.add(
                    Status.NOTE,
                    "mapping",
                    "no result: this peer does not listen on a private IPv4 address, or the router"
                        + " is slow"));
  }

  private static Status statusOf(Nat nat) {
    return nat.mapping() == Nat.Mapping.ENDPOINT_DEPENDENT ? Status.WARN : Status.OK;
  }

  private static String adviceFor(Nat nat) {
    if (nat.filtering() == Nat.Filtering.ENDPOINT_INDEPENDENT) {
      return "remote peers can dial this host";
    }
    return switch (nat.mapping()) {
      case NONE, ENDPOINT_INDEPENDENT, SEQUENTIAL ->
          "with a relay, hole punching works with most peers";
      case ENDPOINT_DEPENDENT ->
          "connections to most peers behind NATs stay relayed; forward a port, or run `kaiku relay"
              + " --unlimited`";
      case UNKNOWN -> "a second observing peer is needed to determine the mapping behaviour";
    };
  }
}
