package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Reach;
import io.kaiku.streams.Standby;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Formats a peer's NAT status and its dialing decisions for the admin API and the terminal. */
public final class ReachabilityReport {
  private static final JsonMapper JSON = new JsonMapper();

  private ReachabilityReport() {}

  /** Fetches the decisions that a running node has made on how to reach a peer. */
  public static List<JsonNode> decisions(
      String admin,
      boolean proxied,
      AdminCaOptions authorities,
      @Nullable Path tokenFile,
      PeerId peer) {
    AdminClient node = AdminClient.at(admin, proxied, authorities);
    node.setReadToken(new TokenFile(tokenFile));
    return node.json(node.get("/api/peers/" + peer + "/why"))
        .path("decisions")
        .valueStream()
        .toList();
  }

  /** Returns the decisions that the local peer has made on how to reach a remote peer. */
  public static List<JsonNode> decisions(Reach reach, PeerId peer) {
    return reach.why(peer).stream().map(ReachabilityReport::decision).toList();
  }

  private static JsonNode decision(Beliefs.Decision decision) {
    Odds odds = decision.odds();
    return JSON.createObjectNode()
        .put("atMs", decision.atMs())
        .put("what", decision.what())
        .put("probability", odds.mean())
        .put("low", odds.low())
        .put("high", odds.high())
        .put("successes", odds.successes())
        .put("failures", odds.failures())
        .put("text", decision.toString());
  }

  static JsonFields of(Peer peer) {
    Reach reach = peer.reach();
    return JsonFields.document()
        .put("ports", reach.ports().stream().map(ReachabilityReport::port).toList())
        .put(
            "addresses",
            reach.addresses().entrySet().stream()
                .map(
                    entry ->
                        JsonFields.document()
                            .put("address", entry.getKey().toString())
                            .put("reached", entry.getValue()))
                .toList())
        .put("mapping", reach.mapped().map(mapped -> mapped.how()).orElse(""))
        .put("relays", AdminApi.strings(reach.relays()))
        .put("relayed", AdminApi.strings(reach.relayed()))
        .put("reservations", reach.load().reservations())
        .put("circuits", reach.load().circuits())
        .put("punches", reach.punches().stream().map(ReachabilityReport::punch).toList())
        .put("standbys", peer.standbys().stream().map(one -> standby(one, peer.id())).toList());
  }

  private static JsonFields standby(Standby standby, PeerId self) {
    return JsonFields.document()
        .put("peer", standby.peer().toString())
        .put("self", standby.peer().equals(self))
        .put("role", standby.role())
        .put("state", standby.state().toString());
  }

  private static JsonFields port(Port port) {
    return JsonFields.document()
        .put("listener", port.listener().toString())
        .put("address", port.address().toString())
        .put("nat", port.nat().toString())
        .put("confidence", port.confidence())
        .put("sightings", AdminApi.strings(port.sightings()));
  }

  private static JsonFields punch(Upgrades.Attempt attempt) {
    return JsonFields.document()
        .put("peer", attempt.peer().toString())
        .put("outcome", attempt.outcome().name().toLowerCase(Locale.ROOT))
        .put("try", attempt.number())
        .put("tookMs", attempt.tookMs())
        .put("detail", attempt.detail())
        .put("probability", attempt.odds().mean());
  }

  /**
   * Summarises the JSON of {@link #of} in one line, which is empty if no NAT, relay or standby is
   * involved.
   */
  static String summary(JsonNode reach) {
    List<String> parts =
        new ArrayList<>(reach.path("ports").findValuesAsText("nat").stream().distinct().toList());
    List<String> reachable = reach.path("addresses").findValuesAsText("reached");
    List<String> outcomes = reach.path("punches").findValuesAsText("outcome");
    BiConsumer<String, Integer> count =
        (name, number) -> {
          if (number > 0) {
            parts.add(name + " " + number);
          }
        };
    count.accept(
        "reachable addresses " + Collections.frequency(reachable, "true") + " of",
        reachable.size());
    count.accept("relays", reach.path("relays").size());
    count.accept("relayed peers", reach.path("relayed").size());
    count.accept(
        "successful hole punches " + Collections.frequency(outcomes, "direct") + " of",
        outcomes.size());
    count.accept("reservations", reach.path("reservations").asInt());
    count.accept("circuits", reach.path("circuits").asInt());
    List<String> standby =
        reach
            .path("standbys")
            .valueStream()
            .filter(one -> one.path("self").asBoolean())
            .map(one -> one.path("role").asText() + " " + one.path("state").asText())
            .toList();
    if (!standby.isEmpty()) {
      parts.addFirst("standby: " + String.join(", ", standby));
    }
    return String.join("   ", parts);
  }
}
