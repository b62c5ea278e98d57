package io.kaiku.interop;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Runs the interop matrix: Kaiku against peers built on go-libp2p, rust-libp2p and js-libp2p. */
@Command(name = "run")
public final class Interop implements Callable<Integer> {
  /** The peers that have only the transports for browsers. */
  private static final List<String> CLIENTS = List.of("browser", "wasm", "go-0.36");

  private record Transport(String suffix, String address, String security) {}

  private static final List<Transport> TRANSPORTS =
      List.of(
          new Transport("-tls", PeerProcess.LOCAL, "tls"),
          new Transport("-ws", PeerProcess.LOCAL + "/ws", "noise"),
          new Transport("-quic", PeerProcess.LOCAL_QUIC, "tls"));

  /** A transport on which some peers can only dial Kaiku. */
  private record Listener(String suffix, String address, List<String> dialers) {}

  private static final List<Listener> LISTENERS =
      List.of(
          new Listener("-webtransport", PeerProcess.LOCAL_WEBTRANSPORT, CLIENTS),
          new Listener("-webrtc", PeerProcess.LOCAL_WEBRTC, List.of("go", "browser", "wasm")),
          new Listener("-ws", PeerProcess.LOCAL + "/ws", List.of("wasm")));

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
      var outbound = new Rows(cases, peer, "we-dial");
      var inbound = new Rows(cases, peer, "they-dial");
      outbound.addKaikuProbes("", connectivity);
      outbound.add("gossip-signed", () -> gossip.kaikuDials(peer, "sign"));
      outbound.add("gossip-unsigned", () -> gossip.kaikuDials(peer, "nosign"));
      outbound.add("restart", () -> gossip.kaikuRedials(peer));
      outbound.add("members", () -> gossip.withMemberList(peer));
      outbound.add("dht", () -> DhtCases.withForeignServers(peer));
      inbound.addForeignProbes("", connectivity);
      inbound.add("listen", () -> connectivity.foreignSendsEchoToListen(peer));
      inbound.add("gossip-signed", () -> gossip.foreignDials(peer, "sign"));
      inbound.add("gossip-unsigned", () -> gossip.foreignDials(peer, "nosign"));
      inbound.add("restart", () -> gossip.foreignRedials(peer));
      inbound.add("dht", () -> DhtCases.withKaikuServer(peer));
      if (peer.equals("go")) {
        cases.addAll(IpfsRecordCases.cases());
        cases.addAll(PersonaCases.cases());
        inbound.add("leaf", () -> LeafCases.toSubscriber(peer));
        inbound.add("shared-records", SharedRecordCases::goClient);
      }
      cases.addAll(GossipVersionCases.cases(peer, messages));
      for (Transport transport : TRANSPORTS) {
        var probes = new ConnectivityCases(transport.address, transport.security);
        var events = new GossipCases(messages, transport.address, transport.security);
        outbound.addKaikuProbes(transport.suffix, probes);
        outbound.add("gossip" + transport.suffix, () -> events.kaikuDials(peer, "sign"));
        inbound.addForeignProbes(transport.suffix, probes);
        inbound.add("gossip" + transport.suffix, () -> events.foreignDials(peer, "sign"));
      }
      outbound.add("lan", () -> DiscoveryCases.onLan(peer));
      outbound.add("relay", () -> RelayCases.throughForeignRelay(peer));
      inbound.add("relay", () -> RelayCases.throughKaikuRelay(peer));
      if (!peer.equals("js")) {
        cases.addAll(NatTraversalCases.cases(peer));
        outbound.add("request", () -> RequestCases.toForeignResponder(peer));
        inbound.add("request", () -> RequestCases.toKaikuResponder(peer));
      }
      if (peer.equals("rust")) {
        outbound.add("rendezvous", () -> DiscoveryCases.withForeignRendezvous(peer));
        inbound.add("rendezvous", () -> DiscoveryCases.withKaikuRendezvous(peer));
      } else {
        inbound.add("network-key", () -> gossip.withNetworkKey(peer));
      }
    }
    for (Listener listener : LISTENERS) {
      for (var peer : peers.stream().filter(listener.dialers::contains).toList()) {
        var inbound = new Rows(cases, peer, "they-dial");
        var events = new GossipCases(messages, listener.address, "");
        inbound.addForeignProbes(listener.suffix, new ConnectivityCases(listener.address, ""));
        inbound.add("gossip" + listener.suffix, () -> events.foreignDialsListener(peer));
      }
    }
    if (languages.size() > 1) {
      var mesh = new Rows(cases, "all", "mesh");
      mesh.add("gossip-signed", () -> gossip.mesh(languages, "sign"));
      mesh.add("gossip-unsigned", () -> gossip.mesh(languages, "nosign"));
      mesh.add("dht-mixed", () -> DhtCases.mixed(languages));
    }
    return cases;
  }

  /** Adds the cases of one peer and direction to a list. */
  private record Rows(List<InteropCase> cases, String peer, String direction) {
    void add(String name, Supplier<String> run) {
      cases.add(new InteropCase(peer, direction, name, run));
    }

    void addKaikuProbes(String suffix, ConnectivityCases probes) {
      add("ping" + suffix, () -> probes.kaikuPings(peer));
      add("identify" + suffix, () -> probes.kaikuIdentifies(peer));
      add("echo" + suffix, () -> probes.kaikuSendsEcho(peer));
    }

    void addForeignProbes(String suffix, ConnectivityCases probes) {
      add("ping" + suffix, () -> probes.foreignPings(peer));
      add("identify" + suffix, () -> probes.foreignIdentifies(peer));
      add("echo" + suffix, () -> probes.foreignSendsEcho(peer));
    }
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
