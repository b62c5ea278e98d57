package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.function.Predicate;

/** Peers that know nobody find one another: on a LAN, and at a rendezvous point. */
final class DiscoveryCases {
  private static final String ANYWHERE = "/ip4/0.0.0.0/tcp/0";

  /** Where our peers are listed that are of no network. */
  private static final String NAMESPACE = "kaiku";

  private DiscoveryCases() {}

  /** They hear us, and we hear them: they only print whom they find, so we are who dials. */
  static String onLan(String language) {
    try (var lan = new VirtualLan();
        var us =
            PeerProcess.by(lan.on(1), "kaiku", "node", "--json", "--lan", "--listen", ANYWHERE);
        var them =
            PeerProcess.by(
                lan.on(2),
                "interop/peer",
                language,
                "listen",
                "--lan",
                "on",
                "--listen",
                ANYWHERE)) {
      us.await("a connection", is("connected").and(of(them)));
      var found = them.await("us on the LAN", is("found").and(of(us)));
      return found.path("addresses").path(0).asText();
    }
  }

  /** Two of ours meet at a point of theirs. */
  static String atTheirPoint(String language) {
    try (var point = PeerProcess.foreignListener(language, "--rendezvous", "server");
        var one = PeerProcess.ourNode("--rendezvous", point.address())) {
      point.await("a registration", is("listed").and(of(one)));
      Predicate<JsonNode> leaver;
      try (var other = PeerProcess.ourNode("--rendezvous", point.address())) {
        one.await("a connection", is("connected").and(of(other)));
        point.await("a registration", is("listed").and(of(other)));
        leaver = of(other);
      }
      point.await("a goodbye", is("unlisted").and(leaver));
      return "two of ours";
    }
  }

  /** One of theirs and one of ours meet at a point of ours. */
  static String atOurPoint(String language) {
    try (var point = PeerProcess.ourNode("--rendezvous-point");
        var them =
            PeerProcess.foreignListener(
                language, "--rendezvous", "client", "--seed", point.address())) {
      them.await("a connection", is("connected"));
      them.command("meet-register " + point.peerId() + " " + NAMESPACE);
      long ttlSeconds = them.await("a registration", is("registered")).path("ttl").asLong();
      them.command("meet-discover " + point.peerId() + " " + NAMESPACE);
      expect(them, them.awaitCount("an answer", 1, is("discovered")).getLast(), them);
      try (var us = PeerProcess.ourNode("--rendezvous", point.address())) {
        us.await("a connection", is("connected").and(of(them)));
        them.command("meet-discover " + point.peerId() + " " + NAMESPACE);
        expect(them, them.awaitCount("an answer", 2, is("discovered")).getLast(), us);
      }
      return "for " + ttlSeconds + " s, and by its cookie only who is new";
    }
  }

  private static void expect(PeerProcess asker, JsonNode answer, PeerProcess found) {
    var peers = answer.path("peerIds");
    if (peers.size() != 1 || !peers.path(0).asText().equals(found.peerId())) {
      throw asker.failed("was told of " + peers + ", not only of " + found.peerId());
    }
  }

  private static Predicate<JsonNode> of(PeerProcess peer) {
    return event -> event.path("peerId").asText().equals(peer.peerId());
  }
}
