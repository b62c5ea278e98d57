package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import io.kaiku.harness.Jvm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Hole punching and AutoNAT cases with foreign peers. Each case runs in its own NAT lab. */
public final class NatTraversalCases {
  private static final int EXIT_LAB_UNAVAILABLE = 77;

  private final String language;
  private final String port;

  private NatTraversalCases(String language, String port) {
    this.language = language;
    this.port = port;
  }

  /** Returns the cases for go or rust. */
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
            Jvm.executable(),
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
      String output =
          new String(lab.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
      return switch (lab.onExit().join().exitValue()) {
        case 0 -> output;
        case EXIT_LAB_UNAVAILABLE -> throw new InteropCase.SkippedException(output);
        default -> throw new InteropException(output);
      };
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Runs one case inside the lab. The arguments are the implementation, the direction and the case
   * name. Its processes are stopped with the lab.
   */
  public static void main(String[] arguments) {
    String name = arguments[2];
    NatTraversalCases cases =
        new NatTraversalCases(
            arguments[0], name.endsWith("quic") ? "/udp/4001/quic-v1" : "/tcp/4001");
    System.out.println(
        name.startsWith("punch")
            ? cases.punch(arguments[1].equals("we-dial"))
            : cases.autonat(name.endsWith("v1")));
  }

  /**
   * Places both peers behind port-restricted NATs, with a relay of the dialer's implementation.
   * After the hole punch the relay is killed, and the foreign peer's events must still arrive.
   */
  private String punch(boolean kaikuDials) {
    PeerProcess relay =
        kaikuDials
            ? startKaiku(1, "public", "--relay-service")
            : startForeign(1, "public", "--relay", "on");
    String via = addressOf(1, relay);
    PeerProcess foreign =
        startForeign(2, "port-restricted", "--nat", "on", "--topic", "news", "--via", via);
    foreign.await("a reservation", is("reserved"));
    String seed = kaikuDials ? via + "/p2p-circuit/p2p/" + foreign.peerId() : via;
    PeerProcess kaiku =
        startKaiku(3, "port-restricted", "--print-events", "--topic", "news", "--seed", seed);
    if (!kaikuDials) {
      var unused = kaiku.awaitLog("is reached through the relay");
      foreign.command("dial " + via + "/p2p-circuit/p2p/" + kaiku.peerId());
    }
    String punched = kaiku.awaitLog("punched a hole");
    relay.kill();
    foreign.command("burst news 1000 event 20");
    kaiku.awaitCount("events", 10, is("message"));
    return punched.split(";")[0];
  }

  /**
   * Checks that each implementation verifies the other's reachability. go-libp2p needs two servers,
   * and rust-libp2p serves only peers that have dialed it.
   */
  private String autonat(boolean v1) {
    PeerProcess seed = startKaiku(1, "public");
    PeerProcess foreign =
        startForeign(2, "public", "--nat", v1 ? "v1" : "on", "--seed", addressOf(1, seed));
    PeerProcess kaiku = startKaiku(3, "public", "--seed", addressOf(2, foreign));

    var unused = kaiku.awaitLog("is reachable at");
    foreign.await(
        "its reachability",
        is("reachable").and(event -> event.path("version").asInt() == (v1 ? 1 : 2)));
    return "both peers are confirmed reachable";
  }

  private PeerProcess startKaiku(int site, String nat, String... arguments) {
    return start(
        site,
        nat,
        "kaiku",
        List.of("node", "--json", "--log-level", "io.kaiku.nat=INFO"),
        arguments);
  }

  private PeerProcess startForeign(int site, String nat, String... arguments) {
    return start(site, nat, "interop/peer", List.of(language, "listen"), arguments);
  }

  private PeerProcess start(
      int site, String nat, String program, List<String> command, String... arguments) {
    PeerProcess.startWrapped(List.of(), "natlab/lab", "site", "" + site, nat).awaitSuccess();
    String host = nat.equals("public") ? "45." + site + ".0.2" : "192.168." + site + ".2";
    return PeerProcess.startIn(
        "host" + site,
        program,
        String.join(" ", command)
            + " --listen /ip4/"
            + host
            + port
            + " "
            + String.join(" ", arguments));
  }

  private String addressOf(int site, PeerProcess peer) {
    return "/ip4/45." + site + ".0.2" + port + "/p2p/" + peer.peerId();
  }
}
