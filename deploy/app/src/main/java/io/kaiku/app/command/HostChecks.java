package io.kaiku.app.command;

import io.kaiku.app.command.DoctorReport.Status;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;

/** The checks of {@link DoctorCommand} that concern only this host. */
final class HostChecks {
  private static final int UDP_BUFFER = 4 << 20;

  private final DoctorReport report;

  HostChecks(DoctorReport report) {
    this.report = report;
  }

  /** Checks the system clock, on which the expiry of relay vouchers and certificates depends. */
  void checkClock() {
    Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
    if (now.isBefore(Instant.parse("2026-01-01T00:00:00Z"))) {
      report.add(
          Status.FAIL,
          "clock",
          now + " is earlier than this release of Kaiku; set the clock, preferably with NTP");
      return;
    }
    switch (synchronised()) {
      case "yes" -> report.add(Status.OK, "clock", now + ", synchronised");
      case "no" ->
          report.add(
              Status.WARN, "clock", now + ", not synchronised; run timedatectl set-ntp true");
      default ->
          report.add(
              Status.NOTE, "clock", now + "; cannot determine whether the clock is synchronised");
    }
  }

  private static String synchronised() {
    try (var result =
        new ProcessBuilder("timedatectl", "show", "-p", "NTPSynchronized", "--value")
            .start()
            .inputReader(StandardCharsets.UTF_8)) {
      return String.valueOf(result.readLine());
    } catch (IOException noSystemd) {
      return "";
    }
  }

  void checkUdpBuffers() {
    try (var socket = new DatagramSocket()) {
      socket.setReceiveBufferSize(UDP_BUFFER);
      socket.setSendBufferSize(UDP_BUFFER);
      int given = Math.min(socket.getReceiveBufferSize(), socket.getSendBufferSize());
      String remedy =
          ", which drops QUIC packets at high rates; run sysctl -w net.core.rmem_max="
              + UDP_BUFFER
              + " net.core.wmem_max="
              + UDP_BUFFER;
      report.add(
          given < UDP_BUFFER ? Status.WARN : Status.OK,
          "udp-buffers",
          given / 1024 + " KiB" + (given < UDP_BUFFER ? remedy : ""));
    } catch (IOException e) {
      report.add(
          Status.WARN,
          "udp-buffers",
          "cannot open a UDP socket (" + Causes.describe(e) + "); use TCP");
    }
  }

  boolean hasQuic() {
    try {
      CommandPeer.start(Peer.builder().open().listen("/ip4/127.0.0.1/udp/0/quic-v1")).close();
      report.add(Status.OK, "quic", "the native QUIC library is available");
      return true;
    } catch (KaikuException e) {
      report.add(Status.WARN, "quic", String.valueOf(e.getMessage()));
      return false;
    }
  }

  /**
   * Resolves the target's host name, or else {@code localhost}, and returns whether that succeeded.
   */
  boolean checkDns(Optional<Multiaddr> target) {
    String name =
        target
            .filter(at -> at.decapsulate(Protocol.P2P_CIRCUIT).scope() != AddressScope.OVERLAY)
            .map(at -> at.components().getFirst())
            .filter(
                first ->
                    Set.of(Protocol.DNS, Protocol.DNS4, Protocol.DNS6).contains(first.protocol()))
            .map(Component::text)
            .filter(host -> !host.startsWith("_"))
            .orElse("localhost");
    try {
      report.add(
          Status.OK,
          "dns",
          name
              + " is "
              + Arrays.stream(InetAddress.getAllByName(name))
                  .map(InetAddress::getHostAddress)
                  .toList());
      return true;
    } catch (UnknownHostException e) {
      report.add(Status.FAIL, "dns", e.getMessage() + "; correct the name, or /etc/resolv.conf");
      return false;
    }
  }
}
