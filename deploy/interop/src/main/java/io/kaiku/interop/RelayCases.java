package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

/** Peers are reached through a relay: one of theirs through ours, and ours through theirs. */
final class RelayCases {
  private static final String CIRCUIT = "/p2p-circuit/p2p/";

  /** Less than what a relay lets through. */
  private static final String BYTES = "50000";

  private RelayCases() {}

  /** Their relay leads their dialer, and ours, to a peer of ours. */
  static String theirs(String language) {
    try (var relay = PeerProcess.foreignListener(language, "--relay", "on");
        var us = PeerProcess.ourNode("--echo", "--via", relay.address())) {
      us.await("a connection to the relay", is("connected"));
      return reached(language, relay.address() + CIRCUIT + us.peerId());
    }
  }

  /** Our relay leads their dialer, and ours, to a peer of theirs. */
  static String ours(String language) {
    try (var relay = PeerProcess.ourNode("--relay");
        var them = PeerProcess.foreignListener(language, "--via", relay.address())) {
      them.await("a reservation", is("reserved"));
      return reached(language, relay.address() + CIRCUIT + them.peerId());
    }
  }

  private static String reached(String language, String address) {
    ping(address);
    try (var dialer = PeerProcess.foreign(language, "dial", address, "echo", "--bytes", BYTES)) {
      var result = dialer.await("result", is("result"));
      if (!result.path("ok").asBoolean() || !result.path("bytes").asText().equals(BYTES)) {
        throw dialer.failed("says " + result);
      }
      return BYTES + " B there and back in " + result.path("millis") + " ms";
    }
  }

  /** Until the relay has the reservation, of which nobody tells, it refuses. */
  private static void ping(String address) {
    for (int left = 20; ; left--) {
      try (var us = PeerProcess.ours("ping", address, "--count", "1", "--json")) {
        us.awaitSuccess();
        return;
      } catch (InteropException refused) {
        if (left == 0) {
          throw refused;
        }
      }
    }
  }
}
