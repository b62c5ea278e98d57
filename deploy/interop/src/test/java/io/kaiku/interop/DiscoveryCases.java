package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.about;
import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.function.Predicate;

/** Discovery cases for peers without seeds: mDNS and rendezvous. */
final class DiscoveryCases {
  private static final String ALL_INTERFACES = "/ip4/0.0.0.0/tcp/0";

  /** The rendezvous namespace of Kaiku peers that have no network name. */
  private static final String NAMESPACE = "kaiku";

  private DiscoveryCases() {}

  /**
   * Each side discovers the other with mDNS. Kaiku dials, because the foreign peers only print what
   * they find.
   */
  static String onLan(String language) {
    try (var lan = new VirtualLan();
        var kaiku =
            PeerProcess.startWrapped(
                lan.execPrefix(1),
                "kaiku",
                "node",
                "--json",
                "--mdns",
                "--listen",
                ALL_INTERFACES);
        var foreign =
            PeerProcess.startWrapped(
                lan.execPrefix(2),
                "interop/peer",
                (language + " listen --lan on --listen " + ALL_INTERFACES).split(" "))) {
      kaiku.await("a connection", is("connected").and(about(foreign)));
      var found = foreign.await("the Kaiku peer on the LAN", is("found").and(about(kaiku)));
      return found.path("addresses").path(0).asText();
    }
  }

  /** Two Kaiku peers discover each other through a foreign rendezvous point. */
  static String withForeignRendezvous(String language) {
    try (var point = PeerProcess.foreignListener(language, "--rendezvous", "server");
        var one = PeerProcess.kaikuNode("--rendezvous", point.address())) {
      point.await("a registration", is("listed").and(about(one)));
      Predicate<JsonNode> aboutOther;
      try (var other = PeerProcess.kaikuNode("--rendezvous", point.address())) {
        one.await("a connection", is("connected").and(about(other)));
        point.await("a registration", is("listed").and(about(other)));
        aboutOther = about(other);
      }
      point.await("an unregistration", is("unlisted").and(aboutOther));
      return "two Kaiku peers";
    }
  }

  /** A foreign peer and a Kaiku peer discover each other through a Kaiku rendezvous point. */
  static String withKaikuRendezvous(String language) {
    try (var point = PeerProcess.kaikuNode("--rendezvous-point");
        var foreign =
            PeerProcess.foreignListener(
                language, "--rendezvous", "client", "--seed", point.address())) {
      foreign.await("a connection", is("connected"));
      foreign.command("meet-register " + point.peerId() + " " + NAMESPACE);
      long ttlSeconds = foreign.await("a registration", is("registered")).path("ttl").asLong();
      String discover = "meet-discover " + point.peerId() + " " + NAMESPACE;
      assertDiscoveredOnly(foreign, foreign.request(discover, is("discovered")), foreign);
      try (var kaiku = PeerProcess.kaikuNode("--rendezvous", point.address())) {
        kaiku.await("a connection", is("connected").and(about(foreign)));
        assertDiscoveredOnly(foreign, foreign.request(discover, is("discovered")), kaiku);
      }
      return "registered for " + ttlSeconds + " s; the cookie returns only new peers";
    }
  }

  private static void assertDiscoveredOnly(
      PeerProcess client, JsonNode response, PeerProcess found) {
    var peers = response.path("peerIds");
    if (peers.size() != 1 || !peers.path(0).asText().equals(found.peerId())) {
      throw client.failed("discovered " + peers + " instead of only " + found.peerId());
    }
  }
}
