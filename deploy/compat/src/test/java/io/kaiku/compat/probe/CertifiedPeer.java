package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.print;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import java.util.List;
import java.util.concurrent.CompletionException;

/**
 * A service with a certificate. It takes the arguments of a {@link FleetMember}, runs on releases
 * from 1.1.0 on, and executes these lines:
 *
 * <ul>
 *   <li>{@code allowed TOPIC} and {@code denied TOPIC} wait until its policy decides so about
 *       publishing.
 *   <li>{@code listen} responds to calls under its name, and prints {@code event SERVICE} with the
 *       verified name of the publisher of each event.
 *   <li>{@code greet NAME} publishes an event, calls a service, and prints {@code known-as SERVICE}
 *       with the name that this service has verified.
 * </ul>
 */
public final class CertifiedPeer {

  private CertifiedPeer() {}

  public static void main(String[] args) {
    try (EventBus bus = FleetMember.start(args)) {
      Probes.executeLines(words -> execute(bus, args[0], words));
    }
  }

  private static void execute(EventBus bus, String name, List<String> words) throws Exception {
    EventTopic<String> greetings = bus.topic("greetings", Codec.utf8());
    switch (words.getFirst()) {
      case "allowed" -> awaitUntil(() -> mayPublish(bus, words.get(1)));
      case "denied" -> awaitUntil(() -> !mayPublish(bus, words.get(1)));
      case "listen" -> {
        greetings.consumer().start(event -> print("event", event.service()));
        requests(bus, name).respond(request -> request.service());
      }
      case "greet" -> {
        await(greetings.ready(1, Probes.UNTIL_KILLED));
        await(greetings.publish("hello"));
        RequestTopic<String, String> other = requests(bus, words.get(1));
        await(other.ready(1, Probes.UNTIL_KILLED));
        print("known-as", await(other.request("hello", Probes.UNTIL_KILLED)));
      }
      default -> throw new IllegalArgumentException("unknown command: " + words);
    }
  }

  private static RequestTopic<String, String> requests(EventBus bus, String service) {
    return bus.requests("ask." + service, Codec.utf8(), Codec.utf8());
  }

  private static boolean mayPublish(EventBus bus, String topic) {
    try {
      await(bus.topic(topic, Codec.utf8()).publish("probe"));
      return true;
    } catch (CompletionException e) {
      if (e.getCause() instanceof KaikuException.PublishRefused) {
        return false;
      }
      throw e;
    }
  }
}
