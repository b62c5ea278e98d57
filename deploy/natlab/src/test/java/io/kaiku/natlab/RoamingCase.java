package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Moves a host between two NATs, with a new address each time, during a resumable transfer. */
@Command(
    name = "roaming",
    description =
        "Changes a host's network again and again while a resumable substream echoes a transfer.")
public final class RoamingCase implements Runnable {
  @Option(names = "--changes", description = "Changes of address (default: ${DEFAULT-VALUE}).")
  private int changes = 100;

  @Option(names = "--quic", description = "Use QUIC instead of TCP.")
  private boolean quic;

  @Option(
      names = "--acceptor-moves",
      description = "Move the peer that accepted the substream, not the one that opened it.")
  private boolean acceptorMoves;

  @Override
  public void run() {
    String mobileHost = Lab.site(1, "port-restricted");
    Lab.site(2, "random");
    Lab.sh(
        """
        ip -n router2 link add roaming type veth peer name eth1 netns host1
        ip -n router2 link set roaming master lan up
        ip -n host1 link set eth1 up
        """);
    String port = quic ? "/udp/4001/quic-v1" : "/tcp/4001";
    PeerProcess fixed =
        Lab.java(Lab.site(3, "public"), RoamingProcess.class, "/ip4/0.0.0.0" + port);
    PeerProcess mobile = Lab.java(mobileHost, RoamingProcess.class, "/ip4/0.0.0.0" + port);
    mobile.command("connect /ip4/45.3.0.2" + port + "/p2p/" + fixed.peerId());
    mobile.await("the connection", PeerProcess.is("connected"));

    PeerProcess opener = acceptorMoves ? fixed : mobile;
    opener.command("open " + (acceptorMoves ? mobile : fixed).peerId());
    awaitEcho(opener);
    List<Long> pauses = new ArrayList<>();
    for (int change = 1; change <= changes; change++) {
      move(change);
      pauses.add(awaitEcho(opener));
    }
    JsonNode result = opener.request("finish", PeerProcess.is("finished"));

    Lab.require(
        result.required("sent").equals(result.required("echoed")), "the hashes differ: " + result);
    pauses.sort(null);
    System.out.printf(
        Locale.ROOT,
        "ok  %d changes, %,d bytes in each direction, and the SHA-256 matches%n",
        changes,
        result.path("bytes").asLong());
    if (!pauses.isEmpty()) {
      System.out.printf(
          Locale.ROOT,
          "    the echo paused for %d ms in the median, and at most for %d ms%n",
          pauses.get(pauses.size() / 2),
          pauses.getLast());
    }
  }

  private static void move(int change) {
    int site = 1 + (change % 2);
    Lab.sh(
        String.format(
            Locale.ROOT,
            """
            ip -n host1 -4 address flush dev eth%d
            ip -n host1 address add 192.168.%d.%d/24 dev eth%d
            ip -n host1 route replace default via 192.168.%d.1
            """,
            2 - site,
            site,
            10 + (change % 240),
            site - 1,
            site));
  }

  /** Waits for the echo of bytes that are sent from now on, and returns its longest pause in ms. */
  private static long awaitEcho(PeerProcess opener) {
    return opener.request("mark", PeerProcess.is("echoed")).path("pauseMs").asLong();
  }
}
