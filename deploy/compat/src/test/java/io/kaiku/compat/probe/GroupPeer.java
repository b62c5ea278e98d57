package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitHandled;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.print;

import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A member or client of a keeper group. It takes the arguments of a {@link FleetMember} and
 * executes these lines. Events are printed as {@code VALUE@OFFSET}.
 *
 * <ul>
 *   <li>{@code declare} creates the topic.
 *   <li>{@code leader PEER…} waits until one of the peers leads, and {@code replicated} until all
 *       members have all events.
 *   <li>{@code start} begins to publish, and {@code stop} ends that. Each waits for some more
 *       events. It prints {@code acknowledged EVENT} for each.
 *   <li>{@code repeat VALUE} publishes an event with its ID again, and prints {@code duplicate
 *       BOOLEAN}.
 *   <li>{@code consume SUBSCRIPTION} prints {@code handled EVENT} until there is no lag.
 *   <li>{@code replay} prints {@code replayed EVENT} for each event.
 *   <li>{@code table} creates, writes and reads a table, and prints {@code table RESULT}. It is
 *       only for the current build.
 *   <li>{@code found}, {@code prefer} and {@code checkpoint} take the data centre of the leader.
 *       They use {@link KeeperOperations}, so they are only for the current build.
 * </ul>
 */
public final class GroupPeer {
  private static final int BURST = 8;

  private final String name;
  private final EventBus bus;
  private volatile boolean isPublishing;
  private CompletableFuture<?> publisher = CompletableFuture.completedFuture(true);
  private int published;

  private GroupPeer(String name, EventBus bus) {
    this.name = name;
    this.bus = bus;
  }

  public static void main(String[] args) {
    try (EventBus bus = FleetMember.start(args)) {
      Probes.executeLines(new GroupPeer(args[0], bus)::execute);
    }
  }

  private void execute(List<String> words) throws Exception {
    String argument = words.getLast();
    switch (words.getFirst()) {
      case "declare" ->
          await(
              bus.catalogue()
                  .declare(
                      TopicDefinition.of("orders").withDeduplicationWindow(Duration.ofHours(1))));
      case "leader" ->
          awaitUntil(
              () ->
                  Probes.statusOf(orders())
                      .flatMap(LogStatus::leader)
                      .filter(words::contains)
                      .isPresent());
      case "replicated" ->
          awaitUntil(() -> Probes.statusOf(orders()).filter(Probes::hasCaughtUp).isPresent());
      case "start" -> {
        publishBurst();
        isPublishing = true;
        publisher =
            CompletableFuture.runAsync(
                this::publishUntilStopped, Thread.ofPlatform().daemon()::start);
      }
      case "stop" -> {
        isPublishing = false;
        publisher.join();
        publishBurst();
      }
      case "repeat" -> print("duplicate", await(publish(argument)).duplicate());
      case "consume" -> consume(argument);
      case "replay" -> Probes.valuesAndOffsets(orders()).forEach(event -> print("replayed", event));
      case "found" -> new KeeperOperations(bus).found(argument);
      case "prefer" -> new KeeperOperations(bus).prefer(argument);
      case "table" -> print("table", new KeeperOperations(bus).tryTable());
      case "checkpoint" -> {
        new KeeperOperations(bus).approachCheckpoint(argument);
        new KeeperOperations(bus).completeCheckpoint(argument);
      }
      default -> throw new IllegalArgumentException("unknown command: " + words);
    }
  }

  private void publishUntilStopped() {
    while (isPublishing) {
      publishBurst();
    }
  }

  private void publishBurst() {
    Map<String, CompletionStage<Stored>> results = new LinkedHashMap<>();
    for (int i = 0; i < BURST; i++) {
      String value = name + "-" + published++;
      results.put(value, publish(value));
    }
    results.forEach((value, result) -> print("acknowledged", value + "@" + await(result).offset()));
  }

  private CompletionStage<Stored> publish(String value) {
    return orders().publish(value, Meta.key(value).eventId(value));
  }

  private void consume(String subscription) throws Exception {
    try (DurableConsumer consumer =
        orders()
            .consumer(subscription)
            .start(event -> print("handled", event.value() + "@" + event.offset()))) {
      await(consumer.ready());
      awaitHandled(orders(), subscription);
    }
  }

  private DurableTopic<String> orders() {
    return bus.topic("orders", Codec.utf8()).durable();
  }
}
