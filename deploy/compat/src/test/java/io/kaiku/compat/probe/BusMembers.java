package io.kaiku.compat.probe;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Runs one member of a bus in each of two data centres.
 *
 * <p>Arguments: a name, the size of the whole bus, settings, and optionally a seed. It prints
 * {@code address A}, then {@code ready}, and {@code event RECEIVER PUBLISHER VALUE} for each event
 * of another member. Every member publishes each line of the standard input. The end of input stops
 * it.
 */
public final class BusMembers {
  /** The data centres, which are also the suffixes of the members' names. */
  public static final List<String> DATA_CENTRES = List.of("eu", "us");

  private BusMembers() {}

  public static void main(String[] args) throws IOException {
    List<String> seeds = new ArrayList<>(List.of(args).subList(3, args.length));
    List<EventBus> buses = new ArrayList<>();
    Map<String, EventTopic<String>> topics = new LinkedHashMap<>();
    for (String dataCentre : DATA_CENTRES) {
      String member = args[0] + "-" + dataCentre;
      EventBus bus =
          EventBus.builder()
              .config(args[2])
              .network("compat")
              .dataCentre(dataCentre)
              .listen("/ip4/127.0.0.1/tcp/0")
              .seeds(seeds.toArray(String[]::new))
              .startBlocking();
      buses.add(bus);
      System.out.println("id " + bus.peer().id());
      seeds.add(bus.peer().addresses().getFirst().toString());
      EventTopic<String> topic = bus.topic("orders", Codec.utf8());
      topic.subscribe(
          event -> {
            if (!event.value().startsWith(member + " ")) {
              System.out.println("event " + member + " " + event.value());
            }
          });
      topics.put(member, topic);
    }
    System.out.println("address " + seeds.getLast());
    int others = Integer.parseInt(args[1]) - 1;
    for (EventTopic<String> topic : topics.values()) {
      topic.ready(others, Probes.UNTIL_KILLED).toCompletableFuture().join();
    }
    System.out.println("ready");
    try (var in = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
      for (String line; (line = in.readLine()) != null; ) {
        for (var topic : topics.entrySet()) {
          topic.getValue().publish(topic.getKey() + " " + line).toCompletableFuture().join();
        }
      }
    }
    buses.forEach(EventBus::close);
  }
}
