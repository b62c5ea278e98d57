package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.LOOPBACK;
import static io.kaiku.compat.probe.Probes.addressOf;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.print;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * One replica of a service that keeps a durable topic, shares a subscription and a queue group with
 * the other replicas, and responds to their calls.
 *
 * <p>Arguments: its name, its data directory, settings, and seeds. It prints {@code address A} and
 * {@code ready}, and then {@code durable VALUE} or {@code group VALUE} for each event that it
 * handles. It prints {@code done LINE} after it has executed a line of the standard input:
 *
 * <ul>
 *   <li>{@code publish PREFIX} publishes the values from {@code PREFIX-0} on to both topics.
 *   <li>{@code call TAG} calls all replicas, and prints {@code response TAG NAME} for each.
 *   <li>{@code replay TAG} prints {@code replayed TAG VALUE} for each stored event.
 * </ul>
 */
public final class FleetMember {
  public static final int REPLICAS = 3;

  /** The number of events that one command publishes to each topic. */
  public static final int EVENTS = 64;

  /** An event, a request and a response. */
  public record Text(String text) {}

  private FleetMember() {}

  public static void main(String[] args) throws IOException {
    Codec<Text> codec = Codec.json(Text.class);
    try (EventBus bus = start(args);
        var in = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
      RequestTopic<Text, Text> names = bus.requests("names", codec, codec);
      names.respond(request -> new Text(request.value().text() + " " + args[0]));
      EventTopic<Text> jobs = bus.topic("jobs", codec);
      jobs.consumer().group("workers").start(message -> print("group", message.value().text()));
      await(jobs.ready(REPLICAS - 1, Probes.UNTIL_KILLED));
      DurableTopic<Text> orders = bus.topic("orders", codec).durable();
      await(
          orders
              .consumer("billing")
              .start(message -> print("durable", message.value().text()))
              .ready());
      print("ready");
      for (String line; (line = in.readLine()) != null; print("done", line)) {
        String[] command = line.split(" ");
        switch (command[0]) {
          case "publish" -> publish(orders, jobs, command[1]);
          case "call" -> {
            await(names.ready(REPLICAS, Probes.UNTIL_KILLED));
            await(names.requestAll(new Text(command[1]), Probes.UNTIL_KILLED))
                .values()
                .values()
                .forEach(response -> print("response", response.text()));
          }
          case "replay" ->
              await(
                  orders
                      .replay(Start.beginning())
                      .forEach(message -> print("replayed", command[1], message.value().text())));
          default -> throw new IllegalArgumentException("unknown command: " + line);
        }
      }
    }
  }

  /** Starts the bus that the arguments describe, and prints its address. */
  static EventBus start(String[] args) {
    EventBus bus =
        EventBus.builder()
            .listen(LOOPBACK)
            .dataFolder(Path.of(args[1]))
            .config(args[2])
            .seeds(Arrays.copyOfRange(args, 3, args.length))
            .startBlocking();
    print("address", addressOf(bus.peer()));
    return bus;
  }

  private static void publish(DurableTopic<Text> orders, EventTopic<Text> jobs, String prefix) {
    List<CompletionStage<?>> results = new ArrayList<>();
    for (int i = 0; i < EVENTS; i++) {
      Text event = new Text(prefix + "-" + i);
      Meta meta = i % 4 == 0 ? Meta.none() : Meta.key("key-" + i);
      results.add(orders.publish(event, meta));
      results.add(jobs.publish(event, meta));
    }
    results.forEach(Probes::await);
  }
}
