package io.kaiku.interop;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Runs the interoperation matrix; see deploy/interop/README.md. */
@Command(name = "run")
public final class Interop implements Callable<Integer> {
  static final List<String> LANGUAGES = List.of("go", "rust", "js");
  static final int MESSAGES = 1_000;

  @Option(names = "--json")
  private boolean json;

  @Option(names = "--messages", defaultValue = "" + MESSAGES)
  private int messages;

  @Option(names = "--case")
  private List<String> names = List.of();

  @Parameters(arity = "0..3")
  private List<String> languages = LANGUAGES;

  /** Ends with 0 if all went well, and takes its processes along. */
  public static void main(String[] args) {
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(
                () -> ProcessHandle.current().descendants().forEach(ProcessHandle::destroy)));
    System.exit(new CommandLine(new Interop()).execute(args));
  }

  @Override
  public Integer call() throws JsonProcessingException {
    var cases =
        cases(languages, messages).stream()
            .filter(next -> names.isEmpty() || names.contains(next.name()))
            .toList();
    if (cases.isEmpty()) {
      System.err.println("run: there is no case " + String.join(", ", names));
      return 2;
    }
    var mapper = new JsonMapper();
    boolean ok = true;
    for (var next : cases) {
      var row = next.tried();
      ok &= row.ok();
      System.out.println(json ? mapper.writeValueAsString(row) : text(row));
    }
    return ok ? 0 : 1;
  }

  /**
   * What is tried with each foreign peer: {we dial, they dial} × {ping, identify, echo, signed and
   * unsigned events both ways, a restart amid events, strangers who try to join, a DHT, finding one
   * another, relays, NATs, the first four over TLS, WebSockets and QUIC}, and a mesh and a DHT of
   * us and all of them.
   */
  static List<InteropCase> cases(List<String> languages, int messages) {
    var probes = new ConnectivityCases(PeerProcess.LOCAL, "noise");
    var gossip = new GossipCases(messages, PeerProcess.LOCAL, "noise");
    List<InteropCase> cases = new ArrayList<>();
    for (var peer : languages) {
      var we = "we-dial";
      cases.add(new InteropCase(peer, we, "ping", () -> probes.wePing(peer)));
      cases.add(new InteropCase(peer, we, "identify", () -> probes.weIdentify(peer)));
      cases.add(new InteropCase(peer, we, "echo", () -> probes.weEcho(peer)));
      cases.add(new InteropCase(peer, we, "gossip-signed", () -> gossip.weDial(peer, "sign")));
      cases.add(new InteropCase(peer, we, "gossip-unsigned", () -> gossip.weDial(peer, "nosign")));
      cases.add(new InteropCase(peer, we, "restart", () -> gossip.weDialAgain(peer)));
      cases.add(new InteropCase(peer, we, "members", () -> gossip.withList(peer)));
      cases.add(new InteropCase(peer, we, "dht", () -> DhtCases.theyServe(peer)));
      var they = "they-dial";
      cases.add(new InteropCase(peer, they, "ping", () -> probes.theyPing(peer)));
      cases.add(new InteropCase(peer, they, "identify", () -> probes.theyIdentify(peer)));
      cases.add(new InteropCase(peer, they, "echo", () -> probes.theyEcho(peer)));
      cases.add(new InteropCase(peer, they, "listen", () -> probes.theyEchoThroughListen(peer)));
      cases.add(new InteropCase(peer, they, "gossip-signed", () -> gossip.theyDial(peer, "sign")));
      cases.add(
          new InteropCase(peer, they, "gossip-unsigned", () -> gossip.theyDial(peer, "nosign")));
      cases.add(new InteropCase(peer, they, "restart", () -> gossip.theyDialAgain(peer)));
      cases.add(new InteropCase(peer, they, "dht", () -> DhtCases.weServe(peer)));
      if (peer.equals("go")) {
        cases.addAll(IpfsRecordCases.cases());
      }
      cases.addAll(GossipVersionCases.cases(peer, messages));
      cases.addAll(over("tls", PeerProcess.LOCAL, "tls", peer, messages));
      cases.addAll(over("ws", PeerProcess.LOCAL + "/ws", "noise", peer, messages));
      cases.addAll(over("quic", PeerProcess.LOCAL_QUIC, "tls", peer, messages));
      cases.add(new InteropCase(peer, we, "lan", () -> DiscoveryCases.onLan(peer)));
      cases.add(new InteropCase(peer, we, "relay", () -> RelayCases.theirs(peer)));
      cases.add(new InteropCase(peer, they, "relay", () -> RelayCases.ours(peer)));
      if (!peer.equals("js")) {
        cases.addAll(NatTraversalCases.cases(peer));
      }
      if (peer.equals("rust")) {
        cases.add(new InteropCase(peer, we, "rendezvous", () -> DiscoveryCases.atTheirPoint(peer)));
        cases.add(new InteropCase(peer, they, "rendezvous", () -> DiscoveryCases.atOurPoint(peer)));
      } else {
        cases.add(new InteropCase(peer, they, "network-key", () -> gossip.withNetworkKey(peer)));
      }
    }
    if (languages.size() > 1) {
      cases.add(
          new InteropCase("all", "mesh", "gossip-signed", () -> gossip.mesh(languages, "sign")));
      cases.add(
          new InteropCase(
              "all", "mesh", "gossip-unsigned", () -> gossip.mesh(languages, "nosign")));
      cases.add(new InteropCase("all", "mesh", "dht-mixed", () -> DhtCases.mixed(languages)));
    }
    return cases;
  }

  private static List<InteropCase> over(
      String transport, String where, String security, String peer, int messages) {
    var probes = new ConnectivityCases(where, security);
    var gossip = new GossipCases(messages, where, security);
    var we = "we-dial";
    var they = "they-dial";
    return List.of(
        new InteropCase(peer, we, "ping-" + transport, () -> probes.wePing(peer)),
        new InteropCase(peer, we, "identify-" + transport, () -> probes.weIdentify(peer)),
        new InteropCase(peer, we, "echo-" + transport, () -> probes.weEcho(peer)),
        new InteropCase(peer, we, "gossip-" + transport, () -> gossip.weDial(peer, "sign")),
        new InteropCase(peer, they, "ping-" + transport, () -> probes.theyPing(peer)),
        new InteropCase(peer, they, "identify-" + transport, () -> probes.theyIdentify(peer)),
        new InteropCase(peer, they, "echo-" + transport, () -> probes.theyEcho(peer)),
        new InteropCase(peer, they, "gossip-" + transport, () -> gossip.theyDial(peer, "sign")));
  }

  /** The folder that holds the launcher, as {@code kaiku.deploy} says. */
  static Path deploy() {
    var deploy = Path.of(System.getProperty("kaiku.deploy", "..")).toAbsolutePath().normalize();
    if (!Files.isExecutable(deploy.resolve("kaiku"))) {
      throw new IllegalStateException(
          deploy + " holds no launcher; set -Dkaiku.deploy to the folder deploy/");
    }
    return deploy;
  }

  private static String text(InteropCase.Row row) {
    return String.format(
        Locale.ROOT,
        "%-4s %-4s %-9s %-15s %6d ms  %s",
        row.skipped() != null ? "SKIP" : row.ok() ? "ok" : "FAIL",
        row.peer(),
        row.direction(),
        row.name(),
        row.millis(),
        row.skipped() != null
            ? "NOT TRIED: " + row.skipped()
            : row.ok() ? row.detail() : row.error());
  }
}
