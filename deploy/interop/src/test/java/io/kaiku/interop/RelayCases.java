package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

/**
 * Circuit relay cases: a foreign peer behind a Kaiku relay, and a Kaiku peer behind a foreign
 * relay.
 */
final class RelayCases {
  private static final String CIRCUIT = "/p2p-circuit/p2p/";

  /** The echo size, which is below a relay's data limit. */
  private static final String BYTES = "50000";

  private RelayCases() {}

  /** A foreign dialer and a Kaiku dialer reach a Kaiku peer through a foreign relay. */
  static String throughForeignRelay(String language) {
    try (var relay = PeerProcess.foreignListener(language, "--relay", "on");
        var kaiku = PeerProcess.kaikuNode("--echo", "--static-relay", relay.address())) {
      kaiku.await("a connection to the relay", is("connected"));
      return verifyReachable(language, relay.address() + CIRCUIT + kaiku.peerId());
    }
  }

  /** A foreign dialer and a Kaiku dialer reach a foreign peer through a Kaiku relay. */
  static String throughKaikuRelay(String language) {
    try (var relay = PeerProcess.kaikuNode("--relay-service");
        var foreign = PeerProcess.foreignListener(language, "--via", relay.address())) {
      foreign.await("a reservation", is("reserved"));
      return verifyReachable(language, relay.address() + CIRCUIT + foreign.peerId());
    }
  }

  private static String verifyReachable(String language, String address) {
    ping(address);
    try (var dialer = PeerProcess.foreign(language, "dial", address, "echo", "--bytes", BYTES)) {
      var result = dialer.await("result", is("result"));
      if (!result.path("ok").asBoolean() || !result.path("bytes").asText().equals(BYTES)) {
        throw dialer.failed("reported " + result);
      }
      return BYTES + " B echoed in " + result.path("millis") + " ms";
    }
  }

  /**
   * Pings with retries. The relay rejects circuits until the reservation exists, and no event
   * reports that.
   */
  private static void ping(String address) {
    for (int left = 20; ; left--) {
      try (var kaiku = PeerProcess.kaiku("ping", address, "--count", "1", "--json")) {
        kaiku.awaitSuccess();
        return;
      } catch (InteropException refused) {
        if (left == 0) {
          throw refused;
        }
      }
    }
  }
}
