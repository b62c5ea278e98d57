package io.kaiku.natlab;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Two browsers behind NATs connect by WebRTC, with one Kaiku node as relay and STUN server. */
@Command(
    name = "browsers",
    description =
        "Two Chromiums behind NATs connect directly through one relay that is also their STUN"
            + " server, and continue when it is killed; needs `deploy/interop/build browser`.")
final class BrowserCase implements Runnable {
  private static final String RELAY_HOST = "45.1.0.2";
  private static final String TOPIC = "chat";

  /** More than a circuit of the relay may carry. */
  private static final int ECHO_BYTES = 1 << 20;

  @Option(
      names = "--without-stun",
      description = "Turn the STUN service off, and expect that the browsers remain relayed.")
  private boolean withoutStun;

  @Override
  public void run() {
    String relayHost = Lab.site(1, "public");
    PeerProcess relay =
        Lab.kaiku(
            relayHost,
            "relay --json --stun-service="
                + !withoutStun
                + " --admin=9100 --listen /ip4/0.0.0.0/tcp/4001/ws /ip4/0.0.0.0/udp/4001/quic-v1");
    String dialerHost = Lab.site(2, "port-restricted");
    String listenerHost = Lab.site(3, "port-restricted");
    String relayAddress = "/ip4/" + RELAY_HOST + "/tcp/4001/ws/p2p/" + relay.peerId();
    try (PeerProcess dialer = browser(dialerHost, relayAddress);
        PeerProcess listener = browser(listenerHost, relayAddress)) {
      Lab.step(
          "both browsers have a reservation",
          () -> List.of(dialer, listener).forEach(each -> each.await("reserved", is("reserved"))));
      String circuit = relayAddress + "/p2p-circuit";
      String webRtc = circuit + "/webrtc/p2p/" + listener.peerId();
      if (withoutStun) {
        Lab.step(
            "WebRTC does not connect in 15 s",
            () -> requireFailure(dialer, "dial " + webRtc + " 15"));
        Lab.step(
            "the circuit works",
            () -> {
              execute(dialer, "dial " + circuit + "/p2p/" + listener.peerId(), "dialed");
              execute(dialer, "echo " + listener.peerId() + " 1000", "echoed");
            });
        return;
      }
      Lab.step("they connect by WebRTC", () -> execute(dialer, "dial " + webRtc, "dialed"));
      Lab.step("the relay has counted its STUN responses", () -> requireStunMetric(relayHost));
      relay.kill();
      Lab.step("they lose the killed relay", () -> awaitLoss(relay, dialer, listener));
      Lab.step(
          "each echoes 1 MiB and publishes",
          () -> {
            exchange(dialer, listener);
            exchange(listener, dialer);
          });
    }
  }

  private static PeerProcess browser(String host, String relay) {
    return PeerProcess.startIn(
        host,
        "interop/peer",
        "browser listen --via " + relay + " --stun " + RELAY_HOST + ":4001 --topic " + TOPIC);
  }

  private static void requireStunMetric(String relayHost) {
    Lab.sh(
        "until ip netns exec "
            + relayHost
            + " curl -s --noproxy '*' 127.0.0.1:9100/metrics | grep -q 'stun.responses.* [1-9]'; do"
            + " sleep 0.2; done");
  }

  private static void awaitLoss(PeerProcess relay, PeerProcess... browsers) {
    for (PeerProcess browser : browsers) {
      awaitAbout(browser, "disconnected", relay);
    }
  }

  private static void exchange(PeerProcess sender, PeerProcess receiver) {
    String address =
        execute(sender, "echo " + receiver.peerId() + " " + ECHO_BYTES, "echoed")
            .path("address")
            .asText();
    Lab.require(address.contains("/webrtc/"), "the echo used " + address);
    awaitAbout(sender, "subscribed", receiver);
    execute(sender, "publish " + TOPIC + " hello", "published");
    JsonNode message = receiver.await("a message", is("message"));
    Lab.require(message.path("from").asText().equals(sender.peerId()), "unexpected " + message);
  }

  private static void awaitAbout(PeerProcess browser, String event, PeerProcess other) {
    browser.await(event + " " + other.peerId(), is(event).and(PeerProcess.about(other)));
  }

  private static JsonNode execute(PeerProcess browser, String command, String response) {
    JsonNode outcome = outcome(browser, command, response);
    Lab.require(is(response).test(outcome), "the browser reported " + outcome);
    return outcome;
  }

  private static void requireFailure(PeerProcess browser, String dial) {
    JsonNode outcome = outcome(browser, dial, "dialed");
    Lab.require(is("error").test(outcome), "the browser has connected: " + outcome);
  }

  /** Sends a command, and returns its response or its error. */
  private static JsonNode outcome(PeerProcess browser, String command, String response) {
    return browser.request(command, is(response).or(PeerProcess.has("command", command)));
  }
}
