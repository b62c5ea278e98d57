package io.kaiku.natlab;

import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/**
 * The server, the subscribers or the device of {@link UplinkCase}. Each prints {@code ready}, and
 * then its {@code state} ten times a second.
 */
public final class UplinkProcess {
  static final String TOPIC = "readings";

  /** All Kaiku subscribers have one address, which the default limits would take for an attack. */
  private static final String SETTINGS =
      "kaiku.swarm.limits.prefix.exempt = [\"10.0.0.0/8\"], kaiku.swarm.connections { low = 200,"
          + " high = 250 }, kaiku.traffic.accounting.interval = 200ms";

  /** Fewer connections and topics, so that a hundred peers start quickly in one JVM. */
  private static final String CHEAP_START =
      "kaiku.peers.target-degree = 5, kaiku.streams.overlay = off";

  private UplinkProcess() {}

  /** Takes {@code server}, {@code subscribers COUNT SEED…} or {@code device SERVER…}. */
  public static void main(String[] arguments) {
    switch (arguments[0]) {
      case "server" -> server();
      case "subscribers" ->
          subscribers(
              Integer.parseInt(arguments[1]), Arrays.copyOfRange(arguments, 2, arguments.length));
      default -> device(Arrays.copyOfRange(arguments, 1, arguments.length));
    }
  }

  private static void server() {
    Map<String, Long> bytesByGrant = new ConcurrentHashMap<>();
    Peer server =
        Peer.builder()
            .config(SETTINGS)
            .listen("0.0.0.0:4001")
            .uplinkRelay(true)
            .accounting(usage -> bytesByGrant.put(usage.id(), usage.bytes()))
            .startBlocking();
    report(
        server,
        () ->
            Map.of(
                "subscribers",
                server.topic(TOPIC).peers().peers().size(),
                "accounted",
                bytesByGrant.values().stream().mapToLong(bytes -> bytes).sum()));
    Lab.handleCommands(words -> {});
  }

  private static void subscribers(int count, String[] seeds) {
    Set<String> delivered = ConcurrentHashMap.newKeySet();
    var duplicates = new AtomicInteger();
    Peer first = Peer.builder().listen().startBlocking(); // provides the actor system
    for (int i = 0; i < count; i++) {
      // A few also connect to the foreign peers, which must not depend on the servers alone.
      String[] own = i < 3 ? seeds : Arrays.copyOf(seeds, 2);
      Peer peer =
          Peer.builder()
              .system(first.system())
              .config(SETTINGS)
              .config(CHEAP_START)
              .listen("0.0.0.0:0")
              .seeds(own)
              .startBlocking();
      var unused =
          EventBus.of(peer)
              .topic(TOPIC, Codec.utf8())
              .subscribe(
                  event -> {
                    if (!delivered.add(peer.id() + event.value().strip())) {
                      duplicates.incrementAndGet();
                    }
                  });
    }
    report(first, () -> Map.of("delivered", delivered.size(), "duplicates", duplicates.get()));
    Lab.handleCommands(words -> {});
  }

  /** Serves the command {@code publish FIRST COUNT BYTES}. */
  private static void device(String[] servers) {
    Peer device = Peer.builder().listen().uplink(servers).startBlocking();
    EventTopic<String> topic = EventBus.of(device).topic(TOPIC, Codec.utf8());
    var confirmed = new AtomicInteger();
    var failure = new AtomicReference<>("");
    report(
        device,
        () ->
            Map.of(
                "servers",
                topic.raw().peers().peers().size(),
                "confirmed",
                confirmed.get(),
                "failure",
                failure.get()));
    var publisher = Executors.newSingleThreadExecutor();
    Lab.handleCommands(
        words -> {
          for (int i = 0; i < Integer.parseInt(words[2]); i++) {
            String payload =
                String.format(Locale.ROOT, "%-" + words[3] + "d", Integer.parseInt(words[1]) + i);
            Runnable publish =
                () -> {
                  var unused =
                      topic
                          .publish(payload)
                          .whenComplete(
                              (result, cause) -> {
                                if (cause == null && !result.received().isEmpty()) {
                                  confirmed.incrementAndGet();
                                } else {
                                  failure.set(String.valueOf(cause == null ? result : cause));
                                }
                              });
                };
            publisher.execute(publish);
          }
        });
  }

  private static void report(Peer peer, Supplier<Map<String, Object>> state) {
    Lab.emit("ready", Map.of("peerId", peer.id().toString()));
    Lab.emitStates(state::get);
  }
}
