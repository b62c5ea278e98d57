package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.NatDiagnosis;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PingSummary;
import io.kaiku.streams.Reach;
import io.kaiku.streams.internal.AddressParser;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Looks at this machine, its NAT and the way to a peer, and says what to do about each. */
@Command(
    name = "doctor",
    description =
        "Check this machine, its NAT and the way to a peer, and say what to do. Exits with 1 if a"
            + " check fails.",
    footer = {"", "Example: kaiku doctor relay.example.org:4001 --stun stun.example.org"})
public final class DoctorCommand implements Callable<Integer> {
  private static final long STEP_S = 30;

  /** A dial that a NAT drops takes 5 s to fail, and so does asking a router that is deaf. */
  private static final long SETTLE_S = 9;

  private static final int UDP_BUFFER = 4 << 20;

  @Parameters(
      paramLabel = "ADDR",
      arity = "0..1",
      description =
          "A peer to reach, which also tells what it sees of us: a multiaddr or host:port.")
  private @Nullable String address;

  @Option(
      names = "--lifetime",
      paramLabel = "SECONDS",
      description = "With --stun: test for so long how long the NAT keeps a silent mapping.")
  private int lifetimeSeconds;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions console = new OutputOptions();

  private enum Verdict {
    OK,
    NOTE,
    WARN,
    FAIL
  }

  private boolean failed;

  @Override
  public Integer call() {
    Optional<Multiaddr> target =
        Optional.ofNullable(address).map(text -> AddressParser.parse("ADDR", text));
    clock();
    buffers();
    boolean quic = hasQuic();
    try (var live =
        CommandPeer.start(
            quic ? options.peer(options.everywhere(0)) : options.peer(CommandPeer.ANYWHERE))) {
      Peer peer = live.peer();
      say(
          Verdict.OK,
          "addresses",
          peer.addresses().stream()
              .map(at -> at.withoutPeerId().toString())
              .collect(Collectors.joining(" ")));
      if (options.hasSeeds()) {
        step("seeds", peer.seeded(), seed -> seed + " answers");
      }
      if (dns(target) && address != null) {
        step("connect", peer.connect(address), other -> other + " has proved who it is")
            .ifPresent(other -> talk(peer, other));
      }
      nat(peer);
      stun(peer);
      mapping(peer);
    }
    return failed ? ExitCode.FAILED : ExitCode.OK;
  }

  // This machine.

  /** Vouchers of relays and certificates expire by the clock. */
  private void clock() {
    Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
    if (now.isBefore(Instant.parse("2026-01-01T00:00:00Z"))) {
      say(Verdict.FAIL, "clock", now + " is before this program was made; set it, best by NTP");
      return;
    }
    switch (synchronised()) {
      case "yes" -> say(Verdict.OK, "clock", now + ", synchronised");
      case "no" -> say(Verdict.WARN, "clock", now + ", not synchronised: timedatectl set-ntp true");
      default ->
          say(Verdict.NOTE, "clock", now + "; the system does not say whether it is synchronised");
    }
  }

  private static String synchronised() {
    try (var said =
        new ProcessBuilder("timedatectl", "show", "-p", "NTPSynchronized", "--value")
            .start()
            .inputReader(StandardCharsets.UTF_8)) {
      return String.valueOf(said.readLine());
    } catch (IOException noSystemd) {
      return "";
    }
  }

  private void buffers() {
    try (var socket = new DatagramSocket()) {
      socket.setReceiveBufferSize(UDP_BUFFER);
      socket.setSendBufferSize(UDP_BUFFER);
      int given = Math.min(socket.getReceiveBufferSize(), socket.getSendBufferSize());
      String remedy =
          ", so fast QUIC loses packets: sysctl -w net.core.rmem_max="
              + UDP_BUFFER
              + " net.core.wmem_max="
              + UDP_BUFFER;
      say(
          given < UDP_BUFFER ? Verdict.WARN : Verdict.OK,
          "udp-buffers",
          given / 1024 + " KiB" + (given < UDP_BUFFER ? remedy : ""));
    } catch (IOException e) {
      say(Verdict.WARN, "udp-buffers", "there is no UDP here (" + e.getMessage() + "); use TCP");
    }
  }

  private boolean hasQuic() {
    try {
      CommandPeer.start(Peer.builder().listen("/ip4/127.0.0.1/udp/0/quic-v1")).close();
      say(Verdict.OK, "quic", "its native library works");
      return true;
    } catch (KaikuException e) {
      say(Verdict.WARN, "quic", String.valueOf(e.getMessage()));
      return false;
    }
  }

  /** Looks up the host of the target, or else {@code localhost}. */
  private boolean dns(Optional<Multiaddr> target) {
    String name =
        target
            .map(at -> at.components().getFirst())
            .filter(
                first ->
                    Set.of(Protocol.DNS, Protocol.DNS4, Protocol.DNS6).contains(first.protocol()))
            .map(Component::text)
            .filter(host -> !host.startsWith("_"))
            .orElse("localhost");
    try {
      say(
          Verdict.OK,
          "dns",
          name
              + " is "
              + Arrays.stream(InetAddress.getAllByName(name))
                  .map(InetAddress::getHostAddress)
                  .toList());
      return true;
    } catch (UnknownHostException e) {
      say(Verdict.FAIL, "dns", e.getMessage() + "; correct the name, or /etc/resolv.conf");
      return false;
    }
  }

  // The way to a peer.

  private void talk(Peer peer, PeerId other) {
    step(
        "identify",
        peer.identify(other),
        said ->
            said.agentVersion()
                + said.observed().address().map(at -> " sees us at " + at).orElse(""));
    boolean direct = CommandFutures.await(peer.reach().direct(other), "punching", STEP_S);
    String how =
        peer.reach().punches().stream()
            .filter(one -> one.peer().equals(other))
            .findFirst()
            .map(Object::toString)
            .orElse(
                direct ? "direct" : "relayed: it has offered no public address to punch towards");
    say(direct ? Verdict.OK : Verdict.WARN, "path", how);
    PingSummary pings =
        CommandFutures.await(peer.ping(other, 1, Duration.ZERO, each -> {}), "the ping", STEP_S);
    if (pings.answered() == 0) {
      say(
          Verdict.FAIL,
          "ping",
          "no answer; see whether the peer is frozen, or does not speak ping");
    } else {
      say(Verdict.OK, "ping", pings.times().p50().toMillis() + " ms");
    }
  }

  // The NAT.

  private void nat(Peer peer) {
    Reach reach = peer.reach();
    boolean observed =
        CommandFutures.await(peer.peers(), "reading the peerstore", STEP_S).stream()
            .flatMap(other -> other.connections().stream())
            .anyMatch(link -> link.address().scope().isFar());
    if (observed) {
      settle(
          () ->
              !reach.ports().isEmpty()
                  && reach.ports().stream()
                      .allMatch(port -> port.nat().filtering() != Nat.Filtering.UNKNOWN));
    }
    for (Port port : reach.ports()) {
      say(verdictOn(port.nat()), "nat", port + "; " + adviceOn(port.nat()));
    }
    if (reach.ports().isEmpty()) {
      say(
          Verdict.NOTE,
          "nat",
          "no peer has seen us from outside; name one with a public address, best three with"
              + " --seed");
    } else if (reach.ports().stream().noneMatch(port -> port.kind().isQuic())) {
      say(
          Verdict.NOTE,
          "nat",
          "nobody has seen us over QUIC: UDP is blocked, or one side does not listen on it");
    }
    reach.relays().forEach(relay -> say(Verdict.OK, "relay", "others reach us through " + relay));
  }

  private void stun(Peer peer) {
    if ("[]".equals(peer.settings().get("kaiku.reach.stun-servers"))) {
      say(
          Verdict.NOTE,
          "stun",
          "not tried; --stun HOST also tests filtering, hairpin and lifetime");
      return;
    }
    for (NatDiagnosis found :
        attempt("stun", peer.reach().diagnose(Duration.ofSeconds(lifetimeSeconds))).stream()
            .toList()) {
      if (found.hosts().isEmpty()) {
        say(Verdict.WARN, "stun", "no server answers; if they run, UDP is blocked: use TCP");
      } else {
        say(verdictOn(found.nat()), "stun", found + "; " + adviceOn(found.nat()));
      }
      found.remarks().forEach(remark -> say(Verdict.NOTE, "stun", remark));
    }
  }

  private void mapping(Peer peer) {
    if (!"true".equals(peer.settings().get("kaiku.reach.port-mapping"))) {
      say(
          Verdict.NOTE,
          "mapping",
          "not tried; --port-mapping asks the router to forward our ports");
      return;
    }
    settle(() -> peer.reach().mapped().isPresent());
    peer.reach()
        .mapped()
        .ifPresentOrElse(
            mapped -> {
              boolean none = mapped.addresses().isEmpty();
              say(
                  none ? Verdict.WARN : Verdict.OK,
                  "mapping",
                  (none ? "" : mapped.addresses() + " ") + mapped.how());
            },
            () ->
                say(
                    Verdict.NOTE,
                    "mapping",
                    "we listen at no private IPv4 address, or the router is slow"));
  }

  private static Verdict verdictOn(Nat nat) {
    return nat.mapping() == Nat.Mapping.ENDPOINT_DEPENDENT ? Verdict.WARN : Verdict.OK;
  }

  private static String adviceOn(Nat nat) {
    if (nat.filtering() == Nat.Filtering.ENDPOINT_INDEPENDENT) {
      return "others can dial us";
    }
    return switch (nat.mapping()) {
      case NONE, ENDPOINT_INDEPENDENT, SEQUENTIAL ->
          "with a relay, holes can be punched to most peers";
      case ENDPOINT_DEPENDENT ->
          "most peers behind NATs stay relayed: forward a port, or run `kaiku relay --unlimited`";
      case UNKNOWN -> "a second observer would tell the mapping";
    };
  }

  private static void settle(BooleanSupplier known) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(SETTLE_S);
    while (!known.getAsBoolean() && System.nanoTime() - endNanos < 0) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
    }
  }

  private <T> Optional<T> step(
      String check, CompletionStage<T> stage, Function<T, String> finding) {
    Optional<T> result = attempt(check, stage);
    result.ifPresent(found -> say(Verdict.OK, check, finding.apply(found)));
    return result;
  }

  /** Failures of a peer name the step of the handshake and the remedy themselves. */
  private <T> Optional<T> attempt(String check, CompletionStage<T> stage) {
    try {
      return Optional.of(CommandFutures.await(stage, check, STEP_S + Math.max(0, lifetimeSeconds)));
    } catch (KaikuException | CommandException e) {
      say(Verdict.FAIL, check, String.valueOf(e.getMessage()));
      return Optional.empty();
    }
  }

  private void say(Verdict verdict, String check, String finding) {
    failed |= verdict == Verdict.FAIL;
    String word = verdict.name().toLowerCase(Locale.ROOT);
    console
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
