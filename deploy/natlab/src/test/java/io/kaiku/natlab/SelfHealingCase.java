package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import io.kaiku.lab.faults.Pause;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;

/**
 * Kills the only relay and seed of two peers behind symmetric NATs, which cannot connect without a
 * relay, and later starts a new one. The same processes form a control network without a standby.
 */
@Command(
    name = "self-healing",
    description =
        "Kills the only relay: a standby takes over, and steps down when a relay is back.")
public final class SelfHealingCase implements Runnable {
  private static final String SEED_HOST = "45.1.0.2";

  @Override
  public void run() {
    String relayHost = Lab.site(1, "public");
    PeerProcess relay = start(relayHost, "relay");
    PeerProcess standby = start(Lab.site(2, "public"), "standby");
    PeerProcess caller = start(Lab.site(3, "random"), "client");
    PeerProcess callee = start(Lab.site(4, "random"), "standby");
    List<PeerProcess> clients = List.of(caller, callee);

    Lab.step(
        "both networks use their relay, and the public standby is ready",
        () -> {
          for (PeerProcess client : clients) {
            awaitOnlyRelay(client, relay);
            Lab.awaitState(client, "a relay", state -> !state.path("controlRelays").isEmpty());
          }
          awaitStandby(standby, "ready");
        });
    requireNever(standby, "serving", "the standby served while the relay was alive");

    Lab.step(
        "the relay is killed, and the standby takes over",
        () -> {
          relay.kill();
          standby.awaitLog("takes over as a relay");
        });
    Lab.step(
        "the peers behind NATs reserve with the standby",
        () -> clients.forEach(client -> awaitOnlyRelay(client, standby)));
    Lab.step(
        "one reaches the other by its PeerId",
        () -> {
          // The callee's new address may still be on its way.
          String failure = call(caller, "healing", callee.peerId());
          for (int attempt = 1; attempt < 10 && !failure.isEmpty(); attempt++) {
            Pause.of(Duration.ofSeconds(1));
            failure = call(caller, "healing", callee.peerId());
          }
          Lab.require(failure.isEmpty(), failure);
          awaitEcho(caller);
        });
    Lab.step("control: without a standby it does not", () -> runControl(caller, callee));

    long gaps = reportsWithoutRelay(callee);
    PeerProcess successor = start(relayHost, "relay");
    Lab.step("a new relay starts, and the standby drains", () -> awaitStandby(standby, "draining"));
    Lab.step(
        "the standby stops, and its clients have moved without a gap",
        () -> {
          awaitStandby(standby, "ready");
          clients.forEach(client -> awaitOnlyRelay(client, successor));
          Lab.require(reportsWithoutRelay(callee) == gaps, "the callee was without a relay");
        });
    Lab.step("the substream through the standby still works", () -> awaitEcho(caller));
    requireNever(callee, "ready", "the standby behind a NAT was ready");
    requireNever(callee, "serving", "the standby behind a NAT served");
  }

  private static void runControl(PeerProcess caller, PeerProcess callee) {
    String id = callee.await("the start", PeerProcess.is("ready")).path("controlId").asText();
    Lab.require(!call(caller, "control", id).isEmpty(), "the call has succeeded");
    JsonNode state = Lab.awaitState(callee, "any", any -> true);
    Lab.require(state.path("controlRelays").isEmpty(), "the callee has a relay");
  }

  private static PeerProcess start(String host, String kind) {
    return Lab.java(host, SelfHealingProcess.class, kind, SEED_HOST);
  }

  /** Returns the failure of a call, which is empty if it has succeeded. */
  private static String call(PeerProcess caller, String network, String callee) {
    return caller
        .request(network + " " + callee, PeerProcess.is("called"))
        .path("failure")
        .asText();
  }

  private static void awaitOnlyRelay(PeerProcess client, PeerProcess relay) {
    String id = relay.peerId();
    Lab.awaitState(
        client,
        "a reservation only with " + id,
        state ->
            state.path("relays").size() == 1 && state.path("relays").path(0).asText().equals(id));
  }

  private static void awaitStandby(PeerProcess standby, String expected) {
    Lab.awaitState(standby, expected, state -> state.path("standby").asText().equals(expected));
  }

  private static void awaitEcho(PeerProcess caller) {
    long before = Lab.awaitState(caller, "any", any -> true).path("echoed").asLong();
    Lab.awaitState(caller, "an echo", state -> state.path("echoed").asLong() > before + 1);
  }

  private static long reportsWithoutRelay(PeerProcess client) {
    return Lab.awaitState(client, "any", any -> true).path("reportsWithoutRelay").asLong();
  }

  private static void requireNever(PeerProcess process, String state, String message) {
    Lab.require(
        process.events(event -> event.path("standby").asText().equals(state)).isEmpty(), message);
  }
}
