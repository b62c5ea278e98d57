package io.kaiku.interop;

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

/** Runs the interop matrix: Kaiku against peers built on go-libp2p, rust-libp2p and js-libp2p. */
@Command(name = "run")
public final class Interop implements Callable<Integer> {
  /** The peers that have only the transports for browsers. */
  private static final List<String> CLIENTS = List.of("browser", "wasm", "go-0.36");

  @Option(names = "--messages")
  private int messages = 1_000;

  @Option(names = "--case")
  private List<String> names = List.of();

  @Parameters(arity = "0..6")
  private List<String> languages = List.of("go", "rust", "js", "browser", "wasm", "go-0.36");

  /** Exits with 0 if all cases pass. Stops all child processes on exit. */
  public static void main(String[] args) {
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(
                () -> ProcessHandle.current().descendants().forEach(ProcessHandle::destroy)));
    System.exit(new CommandLine(new Interop()).execute(args));
  }

  @Override
  public Integer call() {
    var cases =
        cases(languages, messages).stream()
            .filter(next -> names.isEmpty() || names.contains(next.name()))
            .toList();
    if (cases.isEmpty()) {
      System.err.println("run: there is no case " + String.join(", ", names));
      return 2;
    }
    boolean ok = true;
    for (var next : cases) {
      var row = next.execute();
      ok &= row.ok();
      System.out.println(text(row));
    }
    return ok ? 0 : 1;
  }

  /**
   * Returns the cases for the given implementations. With either side dialing, they cover ping,
   * identify, echo and gossipsub over each transport, as well as restarts, access control, the DHT,
   * discovery, relays and NAT traversal. With several implementations, a mixed mesh and a mixed DHT
   * are added.
   */
  private static List<InteropCase> cases(List<String> peers, int messages) {
    List<String> languages = peers.stream().filter(peer -> !CLIENTS.contains(peer)).toList();
    var connectivity = new ConnectivityCases(PeerProcess.LOCAL, "noise");
    var gossip = new GossipCases(messages, PeerProcess.LOCAL, "noise");
    List<InteropCase> cases = new ArrayList<>();
    for (var peer : languages) {
      var outbound = "we-dial";
      cases.add(new InteropCase(peer, outbound, "ping", () -> connectivity.kaikuPings(peer)));
      cases.add(
          new InteropCase(peer, outbound, "identify", () -> connectivity.kaikuIdentifies(peer)));
      cases.add(new InteropCase(peer, outbound, "echo", () -> connectivity.kaikuSendsEcho(peer)));
      cases.add(
          new InteropCase(peer, outbound, "gossip-signed", () -> gossip.kaikuDials(peer, "sign")));
      cases.add(
          new InteropCase(
              peer, outbound, "gossip-unsigned", () -> gossip.kaikuDials(peer, "nosign")));
      cases.add(new InteropCase(peer, outbound, "restart", () -> gossip.kaikuRedials(peer)));
      cases.add(new InteropCase(peer, outbound, "members", () -> gossip.withMemberList(peer)));
      cases.add(new InteropCase(peer, outbound, "dht", () -> DhtCases.withForeignServers(peer)));
      var inbound = "they-dial";
      cases.add(new InteropCase(peer, inbound, "ping", () -> connectivity.foreignPings(peer)));
      cases.add(
          new InteropCase(peer, inbound, "identify", () -> connectivity.foreignIdentifies(peer)));
      cases.add(new InteropCase(peer, inbound, "echo", () -> connectivity.foreignSendsEcho(peer)));
      cases.add(
          new InteropCase(
              peer, inbound, "listen", () -> connectivity.foreignSendsEchoToListen(peer)));
      cases.add(
          new InteropCase(peer, inbound, "gossip-signed", () -> gossip.foreignDials(peer, "sign")));
      cases.add(
          new InteropCase(
              peer, inbound, "gossip-unsigned", () -> gossip.foreignDials(peer, "nosign")));
      cases.add(new InteropCase(peer, inbound, "restart", () -> gossip.foreignRedials(peer)));
      cases.add(new InteropCase(peer, inbound, "dht", () -> DhtCases.withKaikuServer(peer)));
      if (peer.equals("go")) {
        cases.addAll(IpfsRecordCases.cases());
        cases.addAll(PersonaCases.cases());
        cases.add(new InteropCase(peer, inbound, "leaf", () -> LeafCases.toSubscriber(peer)));
        cases.add(new InteropCase(peer, inbound, "shared-records", SharedRecordCases::goClient));
      }
      cases.addAll(GossipVersionCases.cases(peer, messages));
      cases.addAll(transportCases("tls", PeerProcess.LOCAL, "tls", peer, messages));
      cases.addAll(transportCases("ws", PeerProcess.LOCAL + "/ws", "noise", peer, messages));
      cases.addAll(transportCases("quic", PeerProcess.LOCAL_QUIC, "tls", peer, messages));
      cases.add(new InteropCase(peer, outbound, "lan", () -> DiscoveryCases.onLan(peer)));
      cases.add(
          new InteropCase(peer, outbound, "relay", () -> RelayCases.throughForeignRelay(peer)));
      cases.add(new InteropCase(peer, inbound, "relay", () -> RelayCases.throughKaikuRelay(peer)));
      if (!peer.equals("js")) {
        cases.addAll(NatTraversalCases.cases(peer));
        cases.add(
            new InteropCase(
                peer, outbound, "request", () -> RequestCases.toForeignResponder(peer)));
        cases.add(
            new InteropCase(peer, inbound, "request", () -> RequestCases.toKaikuResponder(peer)));
      }
      if (peer.equals("rust")) {
        cases.add(
            new InteropCase(
                peer, outbound, "rendezvous", () -> DiscoveryCases.withForeignRendezvous(peer)));
        cases.add(
            new InteropCase(
                peer, inbound, "rendezvous", () -> DiscoveryCases.withKaikuRendezvous(peer)));
      } else {
        cases.add(new InteropCase(peer, inbound, "network-key", () -> gossip.withNetworkKey(peer)));
      }
    }
    for (var peer : peers.stream().filter(CLIENTS::contains).toList()) {
      cases.addAll(listenerCases("webtransport", PeerProcess.LOCAL_WEBTRANSPORT, peer, messages));
    }
    for (var peer : peers.stream().filter(List.of("go", "browser", "wasm")::contains).toList()) {
      cases.addAll(listenerCases("webrtc", PeerProcess.LOCAL_WEBRTC, peer, messages));
    }
    if (peers.contains("wasm")) {
      cases.addAll(listenerCases("ws", PeerProcess.LOCAL + "/ws", "wasm", messages));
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

  /** Returns the cases of a transport that Kaiku only listens on. */
  private static List<InteropCase> listenerCases(
      String transport, String listenAddress, String peer, int messages) {
    var connectivity = new ConnectivityCases(listenAddress, "");
    var gossip = new GossipCases(messages, listenAddress, "");
    var inbound = "they-dial";
    return List.of(
        new InteropCase(peer, inbound, "ping-" + transport, () -> connectivity.foreignPings(peer)),
        new InteropCase(
            peer, inbound, "identify-" + transport, () -> connectivity.foreignIdentifies(peer)),
        new InteropCase(
            peer, inbound, "echo-" + transport, () -> connectivity.foreignSendsEcho(peer)),
        new InteropCase(
            peer, inbound, "gossip-" + transport, () -> gossip.foreignDialsListener(peer)));
  }

  private static List<InteropCase> transportCases(
      String transport, String listenAddress, String security, String peer, int messages) {
    var connectivity = new ConnectivityCases(listenAddress, security);
    var gossip = new GossipCases(messages, listenAddress, security);
    var outbound = "we-dial";
    var inbound = "they-dial";
    return List.of(
        new InteropCase(peer, outbound, "ping-" + transport, () -> connectivity.kaikuPings(peer)),
        new InteropCase(
            peer, outbound, "identify-" + transport, () -> connectivity.kaikuIdentifies(peer)),
        new InteropCase(
            peer, outbound, "echo-" + transport, () -> connectivity.kaikuSendsEcho(peer)),
        new InteropCase(
            peer, outbound, "gossip-" + transport, () -> gossip.kaikuDials(peer, "sign")),
        new InteropCase(peer, inbound, "ping-" + transport, () -> connectivity.foreignPings(peer)),
        new InteropCase(
            peer, inbound, "identify-" + transport, () -> connectivity.foreignIdentifies(peer)),
        new InteropCase(
            peer, inbound, "echo-" + transport, () -> connectivity.foreignSendsEcho(peer)),
        new InteropCase(
            peer, inbound, "gossip-" + transport, () -> gossip.foreignDials(peer, "sign")));
  }

  /** Returns the {@code deploy} directory, which the system property {@code kaiku.deploy} names. */
  static Path deploy() {
    var deploy = Path.of(System.getProperty("kaiku.deploy", "..")).toAbsolutePath().normalize();
    if (!Files.isExecutable(deploy.resolve("kaiku"))) {
      throw new IllegalStateException(
          deploy + " contains no kaiku launcher; set -Dkaiku.deploy to the deploy/ directory");
    }
    return deploy;
  }

  private static String text(InteropCase.Row row) {
    return String.format(
        Locale.ROOT,
        "%-4s %-7s %-9s %-21s %6d ms  %s",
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
