package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.print;

import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.util.List;

/**
 * The keeper of one site of a replicated topic. It takes the arguments of a {@link FleetMember},
 * and executes these lines:
 *
 * <ul>
 *   <li>{@code replicate SITE…} creates the topic in these sites.
 *   <li>{@code publish FROM TO} publishes a range of numbers.
 *   <li>{@code replay COUNT} waits for so many events, and prints {@code replayed NUMBER} for each.
 * </ul>
 */
public final class SiteKeeper {
  private static final String TOPIC = "orders";

  private SiteKeeper() {}

  public static void main(String[] args) {
    try (EventBus bus = FleetMember.start(args)) {
      Probes.executeLines(words -> execute(bus, words.getFirst(), words.subList(1, words.size())));
    }
  }

  private static void execute(EventBus bus, String command, List<String> words) throws Exception {
    DurableTopic<String> orders = bus.topic(TOPIC, Codec.utf8()).durable();
    switch (command) {
      case "replicate" ->
          Probes.awaitDeclared(
              bus, TopicDefinition.of(TOPIC).withSites(words.toArray(String[]::new)));
      case "publish" -> {
        for (int i = Integer.parseInt(words.get(0)); i < Integer.parseInt(words.get(1)); i++) {
          await(orders.publish(String.valueOf(i)));
        }
      }
      case "replay" -> {
        awaitUntil(() -> Probes.replay(orders).size() >= Integer.parseInt(words.getFirst()));
        Probes.replay(orders).forEach(event -> print("replayed", event.value()));
      }
      default -> throw new IllegalArgumentException("unknown command: " + command);
    }
  }
}
