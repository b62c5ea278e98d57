package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Hole punching and AutoNAT with foreign peers; each case has a NAT lab of its own. */
public final class NatTraversalCases {
  private static final int NO_LAB = 77;

  private final String language;
  private final String port;

  private NatTraversalCases(String language, String port) {
    this.language = language;
    this.port = port;
  }

  /** The rows of go or rust. */
  static List<InteropCase> cases(String peer) {
    List<InteropCase> cases = new ArrayList<>();
    for (String name : List.of("punch", "punch-quic")) {
      cases.add(inLab(peer, "we-dial", name));
      cases.add(inLab(peer, "they-dial", name));
    }
    cases.add(inLab(peer, "mesh", "autonat"));
    if (peer.equals("go")) {
      cases.add(inLab(peer, "mesh", "autonat-v1"));
    }
    return cases;
  }

  private static InteropCase inLab(String peer, String direction, String name) {
    return new InteropCase(peer, direction, name, () -> runLab(peer, direction, name));
  }

  private static String runLab(String... arguments) {
    List<String> command =
        List.of(
            Interop.deploy().resolve("natlab/lab").toString(),
            "run",
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-XX:-UsePerfData",
            "-Dkaiku.deploy=" + Interop.deploy(),
            "-cp",
            System.getProperty("java.class.path"),
            NatTraversalCases.class.getName());
    try {
      Process lab =
          new ProcessBuilder(PeerProcess.join(command, arguments))
              .redirectErrorStream(true)
              .start();
      String said = new String(lab.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
      return switch (lab.onExit().join().exitValue()) {
        case 0 -> said;
        case NO_LAB -> throw new InteropCase.SkippedException(said);
        default -> throw new InteropException(said);
      };
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Inside the lab: a peer, a direction and a case. Its processes end with the lab. */
  public static void main(String[] arguments) {
    String name = arguments[2];
    NatTraversalCases nats =
        new NatTraversalCases(
            arguments[0], name.endsWith("quic") ? "/udp/4001/quic-v1" : "/tcp/4001");
    System.out.println(
        name.startsWith("punch")
            ? nats.punch(arguments[1].equals("we-dial"))
            : nats.autonat(name.endsWith("v1")));
  }

  /**
   * Both are behind port-restricted NATs, and the relay is of the kind of the dialer. When it is
   * killed, their events still reach us.
   */
  private String punch(boolean weDial) {
    PeerProcess relay =
        weDial ? ours(1, "public", "--relay") : theirs(1, "public", "--relay", "on");
    String via = addressOf(1, relay);
    PeerProcess them = theirs(2, "port-restricted", "--nat", "on", "--topic", "news", "--via", via);
    them.await("a reservation", is("reserved"));
    PeerProcess us;
    if (weDial) {
      us =
          ours(
              3,
              "port-restricted",
              "--topic",
              "news",
              "--seed",
              via + "/p2p-circuit/p2p/" + them.peerId());
    } else {
      us = ours(3, "port-restricted", "--topic", "news", "--seed", via);
      var unused = us.awaitLog("is reached through the relay");
      them.command("dial " + via + "/p2p-circuit/p2p/" + us.peerId());
    }
    String punched = us.awaitLog("punched a hole");
    relay.kill();
    them.command("burst news 1000 event 20");
    us.awaitCount("events", 10, is("message"));
    return punched.split(";")[0];
  }

  /**
   * Each has the other dial it. go wants two servers; rust serves only those who have dialed it.
   */
  private String autonat(boolean first) {
    PeerProcess seed = ours(1, "public");
    PeerProcess them =
        theirs(2, "public", "--nat", first ? "v1" : "on", "--seed", addressOf(1, seed));
    PeerProcess us = ours(3, "public", "--seed", addressOf(2, them));

    var unused = us.awaitLog("others reach");
    them.await(
        "its verdict",
        is("reachable").and(event -> event.path("version").asInt() == (first ? 1 : 2)));
    return "both know that they are reached";
  }

  private PeerProcess ours(int site, String nat, String... arguments) {
    return start(
        site,
        nat,
        "kaiku",
        List.of("node", "--json", "--log-level", "io.kaiku.nat=INFO"),
        arguments);
  }

  private PeerProcess theirs(int site, String nat, String... arguments) {
    return start(site, nat, "interop/peer", List.of(language, "listen"), arguments);
  }

  private PeerProcess start(
      int site, String nat, String program, List<String> command, String... arguments) {
    PeerProcess.by(List.of(), "natlab/lab", "site", "" + site, nat).awaitSuccess();
    String host = nat.equals("public") ? "45." + site + ".0.2" : "192.168." + site + ".2";
    List<String> listening = List.of(PeerProcess.join(command, "--listen", "/ip4/" + host + port));
    return PeerProcess.by(
        List.of("ip", "netns", "exec", "host" + site),
        program,
        PeerProcess.join(listening, arguments));
  }

  private String addressOf(int site, PeerProcess peer) {
    return "/ip4/45." + site + ".0.2" + port + "/p2p/" + peer.peerId();
  }
}
