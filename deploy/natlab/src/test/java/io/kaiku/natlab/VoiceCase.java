package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.examples.Voice;
import io.kaiku.interop.PeerProcess;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/**
 * Runs the example {@code Voice} between two NATs, with no relay. The callee starts after the
 * caller's last retransmission.
 */
@Command(
    name = "voice",
    description =
        "Tests a hole punch through a durable topic, and a call of 50 datagrams a second.")
final class VoiceCase implements Runnable {
  private static final int TRANSMISSIONS = 4;
  private static final String NAT = "port-restricted";

  @Override
  public void run() {
    String keeperHost = Lab.site(1, "public");
    List<String> seeds = new ArrayList<>();
    seeds.add(seed(1, keeperHost, " --keeper --keep calls --data-dir /run/keeper"));
    seeds.add(seed(2, Lab.site(2, "public"), ""));
    seeds.add(seed(3, Lab.site(3, "public"), ""));
    String key = "/run/bob.key"; // The lab has a /run of its own.
    Lab.kaiku(keeperHost, "persona create " + key + " --json").awaitSuccess();
    String card =
        Lab.kaiku(keeperHost, "persona card --persona " + key + " --durable-channel calls --json")
            .await("the card", PeerProcess.is("card"))
            .path("card")
            .asText();

    PeerProcess caller = voice(Lab.site(4, NAT), "call", card, seeds);
    Lab.step(
        "the request and its retransmissions are stored while the callee is offline",
        () -> {
          try (PeerProcess reader =
              Lab.kaiku(keeperHost, "replay calls --follow --json --seed " + seeds.getFirst())) {
            var unused =
                reader.await(
                    "the last transmission",
                    event -> event.path("offset").asInt() == TRANSMISSIONS);
          }
        });
    var unusedCallee = voice(Lab.site(5, NAT), "answer", key, seeds);
    JsonNode result = caller.await("the end of the call", PeerProcess.is("call"));

    System.out.println(result);
    Lab.require(result.path("direct").asBoolean(), "the call is not direct");
    Lab.require(result.path("largest").asInt() < 1_500, "the frames have not used QUIC");
    Lab.require(
        result.path("returned").asInt() >= 0.98 * result.path("sent").asInt()
            && result.path("sent").asInt() == 500,
        "frames were lost on a path without loss");
  }

  private static String seed(int site, String host, String options) {
    PeerProcess node =
        Lab.kaiku(host, "node --json --listen /ip4/0.0.0.0/udp/4001/quic-v1" + options);
    return "/ip4/45." + site + ".0.2/udp/4001/quic-v1/p2p/" + node.peerId();
  }

  private static PeerProcess voice(String host, String role, String argument, List<String> seeds) {
    return Lab.java(
        host,
        Voice.class,
        Stream.concat(Stream.of(role, argument), seeds.stream()).toArray(String[]::new));
  }
}
