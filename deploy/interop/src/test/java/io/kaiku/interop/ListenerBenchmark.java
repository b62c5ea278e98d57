package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.LOCAL_WEBRTC;
import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Compares the WebRTC Direct or WebTransport listeners of Kaiku and go-libp2p. One dialer echoes
 * data through each in turn, and verifies it.
 */
@Command(name = "bench-listeners")
public final class ListenerBenchmark implements Callable<Integer> {
  private static final Duration ECHO_TIMEOUT = Duration.ofMinutes(30);

  @Option(names = "--mb")
  private int megabytes = 100;

  @Option(names = "--rounds")
  private int rounds = 5;

  @Option(names = "--loss")
  private double lossPercent;

  @Option(names = "--webtransport")
  private boolean webTransport;

  @Parameters(arity = "0..2")
  private List<String> dialers = List.of("go", "browser");

  /** Exits with 0 if every echo was complete. */
  public static void main(String[] args) {
    System.exit(new CommandLine(new ListenerBenchmark()).execute(args));
  }

  @Override
  public Integer call() throws IOException {
    String address = webTransport ? PeerProcess.LOCAL_WEBTRANSPORT : LOCAL_WEBRTC;
    try (var kaiku = PeerProcess.kaikuNode("--echo", "--listen", address);
        var go = PeerProcess.foreignListener("go", "--listen", address);
        var toKaiku = new LossyUdpProxy(kaiku.address(), lossPercent / 100);
        var toGo = new LossyUdpProxy(go.address(), lossPercent / 100)) {
      // The current go-libp2p cannot dial our WebTransport listener.
      for (String language : webTransport ? List.of("browser") : dialers) {
        if (lossPercent > 0) {
          compare(language, toKaiku.address(), toGo.address());
        } else {
          compare(language, kaiku.address(), go.address());
        }
      }
    }
    return 0;
  }

  private void compare(String language, String kaiku, String go) {
    boolean browser = language.equals("browser");
    try (var dialer = PeerProcess.foreign(language, browser ? "listen" : "bench")) {
      dialer.await("ready", is("ready"));
      List<Double> ratios = new ArrayList<>();
      // With loss, timers set the pace and not the JIT compiler, so no warm-up is needed.
      for (int round = lossPercent > 0 ? 1 : -2; round <= rounds; round++) {
        double ours = echo(dialer, browser, kaiku);
        System.out.printf(
            Locale.ROOT, "%s, %s: Kaiku %.2f MB/s", language, round < 1 ? "warm-up" : round, ours);
        double theirs = echo(dialer, browser, go);
        System.out.printf(Locale.ROOT, ", go %.2f MB/s%n", theirs);
        if (round >= 1) {
          ratios.add(ours / theirs);
        }
      }
      double median = ratios.stream().sorted().toList().get(ratios.size() / 2);
      System.out.printf(Locale.ROOT, "%s: the median ratio is %.2f%n", language, median);
    }
  }

  /** Returns the megabytes that were echoed per second. */
  private double echo(PeerProcess dialer, boolean browser, String address) {
    long bytes = megabytes * 1_000_000L;
    if (!browser) {
      JsonNode took = request(dialer, "echo " + address + " " + bytes, "took");
      return megabytes * 1e9 / took.path("nanos").asLong();
    }
    String peer = request(dialer, "dial " + address, "dialed").path("peerId").asText();
    JsonNode echoed = request(dialer, "echo " + peer + " " + bytes, "echoed");
    return megabytes * 1e3 / echoed.path("millis").asLong();
  }

  /** Sends a command, and returns its response. Fails if that is an error. */
  static JsonNode request(PeerProcess peer, String command, String response) {
    int seen = peer.events(event -> true).size();
    peer.command(command);
    while (true) {
      List<JsonNode> events = peer.eventsFrom(seen, ECHO_TIMEOUT);
      if (events.isEmpty() || events.stream().anyMatch(is("error"))) {
        throw peer.failed("failed to " + command);
      }
      for (JsonNode event : events) {
        if (is(response).test(event)) {
          return event;
        }
      }
      seen += events.size();
    }
  }
}
