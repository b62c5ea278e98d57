package io.kaiku.natlab;

import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A process that embeds the event bus, publishes numbered events and prints each change of its
 * state.
 *
 * <p>The arguments are its data centre, its settings and any seeds. The input commands are {@code
 * publish N}, which starts publishing once N peers have subscribed, {@code pause}, and {@code
 * stop}, which closes the bus.
 */
public final class EventBusProcess {
  private final String name;
  private final EventBus bus;
  private final EventTopic<String> topic;
  private final Set<String> handled = ConcurrentHashMap.newKeySet();
  private final AtomicInteger duplicates = new AtomicInteger();
  private final AtomicInteger outOfOrder = new AtomicInteger();

  /** The highest event number of each publisher. Only the handler uses it. */
  private final Map<String, Integer> positions = new HashMap<>();

  private volatile int requiredSubscribers = Integer.MAX_VALUE;
  private boolean publishing;
  private int published;
  private int states;
  private Map<String, Object> lastState = Map.of();

  private EventBusProcess(String name, String settings, String[] seeds) {
    this.name = name;
    this.bus = EventBus.builder().dataCentre(name).config(settings).seeds(seeds).startBlocking();
    this.topic = bus.topic("news", Codec.json(String.class));
    var unused = topic.subscribe(event -> onEvent(event.value()));
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    var service =
        new EventBusProcess(
            arguments[0], arguments[1], Arrays.copyOfRange(arguments, 2, arguments.length));
    Lab.every(20, service::tick);
    Lab.handleCommands(service::onCommand);
  }

  private void onEvent(String event) {
    String[] words = event.split(" ", 3);
    int number = Integer.parseInt(words[1]);
    if (handled.contains(event)) {
      duplicates.incrementAndGet();
    } else if (number != positions.getOrDefault(words[0], 0) + 1) {
      outOfOrder.incrementAndGet();
    }
    positions.merge(words[0], number, Math::max);
    handled.add(event);
  }

  private void onCommand(String[] words) {
    switch (words[0]) {
      case "publish" -> requiredSubscribers = Integer.parseInt(words[1]);
      case "pause" -> requiredSubscribers = Integer.MAX_VALUE;
      default -> {
        bus.close();
        System.exit(0);
      }
    }
  }

  private void tick() {
    publishing =
        requiredSubscribers < Integer.MAX_VALUE
            && (publishing || topic.raw().peers().peers().size() >= requiredSubscribers);
    if (publishing) {
      var unused = topic.publish(name + " " + ++published + " ".repeat(200));
    }
    Peer peer = bus.peer();
    Map<String, Object> state = new HashMap<>();
    state.put("publishing", publishing);
    state.put("published", published);
    state.put("handled", handled.stream().filter(event -> !event.startsWith(name)).count());
    state.put("duplicates", duplicates.get());
    state.put("outOfOrder", outOfOrder.get());
    state.put("relays", peer.reach().relays().size());
    state.put("relayed", peer.reach().relayed().size());
    state.put(
        "connected",
        peer.peers().toCompletableFuture().join().stream().filter(RemotePeer::connected).count());
    state.put("addresses", peer.addresses().toString());
    state.put("reached", peer.reach().addresses().values().stream().filter(yes -> yes).count());
    state.put("mapping", peer.reach().mapped().map(mapped -> mapped.how()).orElse(""));
    if (!state.equals(lastState)) {
      lastState = Map.copyOf(state);
      state.put("number", states++);
      Lab.emit("state", state);
    }
  }
}
