package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;
import static io.kaiku.interop.PeerProcess.join;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * Ping, identify, echo and {@code kaiku listen} cases with one foreign peer, with either side
 * dialing.
 *
 * @param listenAddress the address on which the dialed peer listens
 * @param security the security protocol that the foreign peer uses over TCP, or empty if it has no
 *     such option
 */
record ConnectivityCases(String listenAddress, String security) {
  private static final int PINGS = 5;

  private PeerProcess listener(String language) {
    return PeerProcess.shared(
        language + listenAddress + security,
        () ->
            PeerProcess.foreignListener(
                language, "--listen", listenAddress, "--security", security));
  }

  String kaikuPings(String language) {
    var foreign = listener(language);
    try (var kaiku =
        PeerProcess.kaiku("ping", foreign.address(), "--count", "" + PINGS, "--json")) {
      var pongs = kaiku.awaitCount("pong", PINGS, is("pong"));
      kaiku.awaitSuccess();
      for (var pong : pongs) {
        kaiku.require(
            pong.path("rttMillis").asDouble() > 0, "reported no round-trip time: " + pong);
      }
      return "rttMillis " + pongs.getLast().path("rttMillis").asText();
    }
  }

  String kaikuIdentifies(String language) {
    var foreign = listener(language);
    try (var kaiku = PeerProcess.kaiku("identify", foreign.address(), "--json")) {
      var response = kaiku.await("identify", is("identify"));
      kaiku.awaitSuccess();
      if (!response.path("peerId").asText().equals(foreign.peerId())
          || !contains(response.path("protocols"), StdioEcho.PROTOCOL)
          || response.path("addresses").isEmpty()
          || !response
              .path("observedAddress")
              .asText()
              .startsWith(listenAddress.substring(0, listenAddress.indexOf("/0") + 1))
          || response.path("signedRecord").asBoolean() != signsRecords(language)) {
        throw kaiku.failed("identified " + response);
      }
      return response.path("agentVersion").asText();
    }
  }

  String kaikuSendsEcho(String language) {
    return StdioEcho.sendAndVerify(listener(language).address());
  }

  String foreignPings(String language) {
    return "rttMillis " + probeKaiku(language, "ping").path("rttMillis");
  }

  String foreignIdentifies(String language) {
    var result = probeKaiku(language, "identify");
    if (!contains(result.path("protocols"), StdioEcho.PROTOCOL)
        || result.path("listenAddrs").isEmpty()
        || result.path("signedRecord").asBoolean() != signsRecords(language)) {
      throw new InteropException("unexpected identify result from the foreign peer: " + result);
    }
    return result.path("agentVersion").asText();
  }

  String foreignSendsEcho(String language) {
    return verifyEcho(probeKaiku(language, "echo", "--bytes", "" + StdioEcho.BYTES));
  }

  /**
   * The foreign peer's echo passes through the standard input and output of {@code kaiku listen}.
   */
  String foreignSendsEchoToListen(String language) {
    return verifyEcho(
        StdioEcho.withEchoListener(
            address -> runProbe(language, address, "echo", "--bytes", "" + StdioEcho.BYTES)));
  }

  private static String verifyEcho(JsonNode result) {
    if (result.path("bytes").asInt() != StdioEcho.BYTES) {
      throw new InteropException("the echo is incomplete: " + result);
    }
    return result.path("bytes").asText() + " B, sha256 " + result.path("sha256").asText();
  }

  /** Runs a foreign peer's probe against a Kaiku node, and returns its result. */
  private JsonNode probeKaiku(String language, String... probe) {
    var kaiku =
        PeerProcess.shared(
            "kaiku" + listenAddress,
            () -> PeerProcess.kaikuNode("--echo", "--listen", listenAddress));
    return runProbe(language, kaiku.address(), probe);
  }

  private JsonNode runProbe(String language, String address, String... probe) {
    var dial = join(List.of("dial", address), probe);
    try (var foreign =
        PeerProcess.foreign(
            language, security.isEmpty() ? dial : join(List.of(dial), "--security", security))) {
      var result = foreign.await("result", is("result"));
      foreign.require(result.path("ok").asBoolean(), "reported " + result);
      foreign.awaitSuccess();
      return result;
    }
  }

  /**
   * Returns false for rust-libp2p, whose signed peer records use a different domain and payload
   * type.
   */
  private static boolean signsRecords(String language) {
    return !List.of("rust", "wasm").contains(language);
  }

  private static boolean contains(JsonNode list, String text) {
    for (var item : list) {
      if (item.asText().equals(text)) {
        return true;
      }
    }
    return false;
  }
}
