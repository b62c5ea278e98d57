package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.streams.Reach;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** How a peer is reached, and why it reaches others as it does: for the API, and for terminals. */
public final class ReachabilityReport {
  private static final JsonMapper JSON = new JsonMapper();

  private ReachabilityReport() {}

  /** The decisions of a running node about a peer. */
  public static List<JsonNode> why(String admin, @Nullable Path tokenFile, PeerId peer) {
    AdminClient node = AdminClient.at(admin);
    node.readWith(new TokenFile(tokenFile));
    return node.json(node.get("/api/peers/" + peer + "/why"))
        .path("decisions")
        .valueStream()
        .toList();
  }

  /** Those of a peer of this process. */
  public static List<JsonNode> why(Reach reach, PeerId peer) {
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

  static JsonFields of(Reach reach) {
    return JsonFields.document()
        .put("ports", reach.ports().stream().map(ReachabilityReport::port).toList())
        .put(
            "addresses",
            reach.addresses().entrySet().stream()
                .map(
                    each ->
                        JsonFields.document()
                            .put("address", each.getKey().toString())
                            .put("reached", each.getValue()))
                .toList())
        .put("mapping", reach.mapped().map(mapped -> mapped.how()).orElse(""))
        .put("relays", AdminApi.texts(reach.relays()))
        .put("relayed", AdminApi.texts(reach.relayed()))
        .put("reservations", reach.load().reservations())
        .put("circuits", reach.load().circuits())
        .put("punches", reach.punches().stream().map(ReachabilityReport::punch).toList());
  }

  private static JsonFields port(Port port) {
    return JsonFields.document()
        .put("listener", port.listener().toString())
        .put("address", port.address().toString())
        .put("nat", port.nat().toString())
        .put("confidence", port.confidence())
        .put("sightings", AdminApi.texts(port.sightings()));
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

  /** What {@link #of} says, in one line; empty where neither NATs nor relays play a part. */
  static String line(JsonNode reach) {
    List<String> parts =
        new ArrayList<>(reach.path("ports").findValuesAsText("nat").stream().distinct().toList());
    List<String> verdicts = reach.path("addresses").findValuesAsText("reached");
    List<String> outcomes = reach.path("punches").findValuesAsText("outcome");
    BiConsumer<String, Integer> count =
        (name, number) -> {
          if (number > 0) {
            parts.add(name + " " + number);
          }
        };
    count.accept("reached at " + Collections.frequency(verdicts, "true") + " of", verdicts.size());
    count.accept("relays", reach.path("relays").size());
    count.accept("relayed peers", reach.path("relayed").size());
    count.accept("punched " + Collections.frequency(outcomes, "direct") + " of", outcomes.size());
    count.accept("reservations", reach.path("reservations").asInt());
    count.accept("circuits", reach.path("circuits").asInt());
    return String.join("   ", parts);
  }
}
