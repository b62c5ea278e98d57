package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.about;
import static io.kaiku.interop.PeerProcess.is;

/** Request/reply with bare JSON messages, as in rust-libp2p's request-response. */
final class RequestCases {
  private static final String PROTOCOL = "/upper-case/1.0.0";

  private RequestCases() {}

  /** Kaiku finds a foreign responder by identify, and calls it. */
  static String toForeignResponder(String language) {
    try (var foreign = PeerProcess.foreignListener(language);
        var kaiku =
            PeerProcess.kaiku(
                ("request " + PROTOCOL + " \"tea\" --json --timeout 60 --seed " + foreign.address())
                    .split(" "))) {
      String response = kaiku.await("a response", is("response")).path("data").asText().strip();
      kaiku.require(response.equals("\"TEA\""), "received the response " + response);
      kaiku.awaitSuccess();
      return response;
    }
  }

  /** A foreign peer calls a Kaiku responder, which sees the caller's PeerId. */
  static String toKaikuResponder(String language) {
    try (var kaiku =
            PeerProcess.kaiku(
                "reply", PROTOCOL, "\"TEA\"", "--json", "--listen", PeerProcess.LOCAL);
        var foreign = PeerProcess.foreignListener(language, "--seed", kaiku.address())) {
      foreign.await("a connection", is("identified").and(about(kaiku)));
      foreign.command("request " + kaiku.peerId() + " tea");
      String caller = foreign.peerId();
      kaiku.await(
          "the request",
          is("request")
              .and(
                  event ->
                      event.path("from").asText().equals(caller)
                          && event.path("data").asText().strip().equals("\"tea\"")));
      return foreign
          .await("the response", is("response").and(PeerProcess.has("text", "TEA")))
          .path("text")
          .toString();
    }
  }
}
