package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.print;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.PeerAccess;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;

/**
 * A keeper or client of a topic that is converted. It takes the arguments of a {@link FleetMember},
 * and executes these lines:
 *
 * <ul>
 *   <li>{@code publish FROM TO} publishes a range of numbers.
 *   <li>{@code consume COUNT [NUMBER]} consumes at least so many events and until there is no lag.
 *       It prints {@code handled NUMBER} for each, but makes a dead letter of the given one.
 *   <li>{@code read} reads all events.
 *   <li>{@code try LINE} executes a line, and prints {@code refused CAUSE} if it fails.
 * </ul>
 *
 * <p>Release 1.0 lacks the following ones:
 *
 * <ul>
 *   <li>{@code found PEER…} founds a group.
 *   <li>{@code settled} waits until all keepers are up to date, and {@code ordered} until the topic
 *       has been converted.
 *   <li>{@code convert IS_FORCED} converts the topic, and prints {@code progress TEXT}.
 *   <li>{@code replay} prints {@code replayed NUMBER@OFFSET} for each event.
 *   <li>{@code replicate SITE…} creates the topic in these sites, and {@code await COUNT} waits
 *       until it has so many events.
 *   <li>{@code retry} retries all dead letters.
 * </ul>
 */
public final class ConvertingMember {
  public static final int KEYS = 10;

  private static final String TOPIC = "orders";

  private final EventBus bus;
  private final DurableTopic<String> orders;

  private ConvertingMember(EventBus bus) {
    this.bus = bus;
    this.orders = bus.topic(TOPIC, Codec.utf8()).durable();
  }

  public static void main(String[] args) {
    try (EventBus bus = FleetMember.start(args)) {
      Probes.executeLines(new ConvertingMember(bus)::execute);
    }
  }

  private void execute(List<String> words) throws Exception {
    List<String> rest = words.subList(1, words.size());
    switch (words.getFirst()) {
      case "publish" ->
          IntStream.range(Integer.parseInt(rest.get(0)), Integer.parseInt(rest.get(1)))
              .mapToObj(
                  number ->
                      orders.publish(String.valueOf(number), Meta.key("key-" + number % KEYS)))
              .toList()
              .forEach(Probes::await);
      case "consume" -> consume(Integer.parseInt(rest.getFirst()), rest.subList(1, rest.size()));
      case "read" -> await(orders.replay(Start.beginning()).forEach(event -> {}));
      case "try" -> {
        try {
          execute(rest);
        } catch (CompletionException e) {
          print("refused", String.valueOf(e.getCause()));
        }
      }
      case "found" -> found(rest);
      case "settled" -> awaitUntil(() -> isSettled(orders) && isSettled(orders.deadLetters()));
      case "ordered" -> awaitUntil(() -> await(orders.status()).ordered());
      case "convert" ->
          new KeeperOperations(bus).convert(TOPIC, Boolean.parseBoolean(rest.getFirst()));
      case "replay" -> Probes.valuesAndOffsets(orders).forEach(event -> print("replayed", event));
      case "replicate" -> awaitUntil(() -> isDeclared(rest));
      case "await" ->
          awaitUntil(() -> Probes.replay(orders).size() == Integer.parseInt(rest.getFirst()));
      case "retry" -> await(orders.retryDeadLetters(Probes.replay(orders.deadLetters())));
      default -> throw new IllegalArgumentException("unknown command: " + words);
    }
  }

  private void consume(int count, List<String> invalid) throws Exception {
    var calls = new CountDownLatch(count);
    try (DurableConsumer consumer =
        orders
            .consumer("billing")
            .giveUpOn(IllegalArgumentException.class::isInstance)
            .start(
                event -> {
                  calls.countDown();
                  if (invalid.contains(event.value())) {
                    throw new IllegalArgumentException("the order is invalid");
                  }
                  print("handled", event.value());
                })) {
      await(consumer.ready());
      calls.await();
      Probes.awaitHandled(orders, "billing");
    }
  }

  private void found(List<String> ids) throws MalformedException {
    var keepers = new TreeMap<PeerId, String>();
    for (String id : ids) {
      keepers.put(PeerId.parse(id), "eu");
    }
    await(
        PeerAccess.durableOf(bus.peer())
            .catalogue()
            .found(bus.peer().id(), new GroupPlan(keepers, ""), text -> print("founding", text)));
  }

  /** The declaration fails until the keepers know each other. */
  private boolean isDeclared(List<String> sites) {
    var topic = TopicDefinition.of(TOPIC).withSites(sites.toArray(String[]::new));
    return await(bus.catalogue().declare(topic).handle((declared, failure) -> failure == null));
  }

  private static boolean isSettled(EventLog<?> topic) {
    return await(topic.status()).keepers().stream().allMatch(LogStatus.Keeper::upToDate);
  }
}
