package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.addressOf;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitHandled;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.replay;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;

/**
 * A replicated topic in two sites with a lone keeper each. The sites have exchanged and handled
 * their first events. Each has then stored further events, and a duplicate among them, while the
 * other was stopped.
 */
record SiteSample(Path directory) implements Samples.Sample {
  private static final List<String> SITES = List.of("eu", "us");
  private static final String TOPIC = "orders";
  private static final int EXCHANGED = 3;
  private static final int EVENTS = 7;

  @Override
  public void write() throws Exception {
    try (EventBus eu = start("eu");
        EventBus us = start("us", eu)) {
      var topic =
          TopicDefinition.of(TOPIC)
              .withSites("eu", "us")
              .withDeduplicationWindow(Duration.ofDays(1));
      Probes.awaitDeclared(eu, topic);
      publish(eu, "eu", 0, EXCHANGED);
      awaitEvents(us, EXCHANGED);
      publish(us, "us", 0, EXCHANGED);
      awaitEvents(eu, 2 * EXCHANGED);
      for (EventBus site : List.of(eu, us)) {
        consume(site, "billing", Origins.ownSite());
        consume(site, "index", Origins.allSites());
      }
    }
    for (String site : SITES) {
      try (EventBus alone = start(site)) {
        publish(alone, site, EXCHANGED, EVENTS - 1);
        publish(alone, site, EVENTS - 2, EVENTS);
      }
    }
  }

  @Override
  public void read() throws Exception {
    for (String site : SITES) {
      try (EventBus alone = start(site)) {
        found(site, "alone has", Probes.valuesAndOffsets(orders(alone)));
      }
    }
    try (EventBus eu = start("eu");
        EventBus us = start("us", eu)) {
      awaitEvents(eu, 2 * EVENTS);
      awaitEvents(us, 2 * EVENTS);
      found("eu", "repeats an ID", await(publish(eu, "eu", 1)).duplicate());
      found("us", "repeats an ID", await(publish(us, "us", EVENTS - 1)).duplicate());
      publish(eu, "eu", EVENTS, EVENTS + 1);
      awaitEvents(us, 2 * EVENTS + 1);
      publish(us, "us", EVENTS, EVENTS + 1);
      awaitEvents(eu, 2 * EVENTS + 2);
      describe("eu", eu);
      describe("us", us);
    }
  }

  private static void describe(String site, EventBus bus) throws Exception {
    List<Message<String>> events = replay(orders(bus));
    found(site, "converged to", events.stream().map(Message::value).toList());
    for (Message<String> event : events) {
      if (!event.value().endsWith("-" + EVENTS)) {
        found(
            site,
            "event",
            event.value(),
            event.site(),
            event.key(),
            event.eventId(),
            event.from(),
            event.publishedAt().orElseThrow());
      }
    }
    found(site, "unhandled by billing", consume(bus, "billing", Origins.ownSite()));
    found(site, "unhandled by index", consume(bus, "index", Origins.allSites()));
    // The other site has confirmed every event.
    awaitUntil(
        () ->
            await(orders(bus).status()).otherSites().stream().anyMatch(other -> other.lag() == 0));
  }

  private static List<String> consume(EventBus bus, String name, Origins origins) throws Exception {
    var handled = new ConcurrentLinkedQueue<String>();
    try (DurableConsumer consumer =
        orders(bus).consumer(name).origins(origins).start(event -> handled.add(event.value()))) {
      await(consumer.ready());
      awaitHandled(orders(bus), name);
    }
    return handled.stream().sorted().toList();
  }

  private static void publish(EventBus bus, String site, int from, int to) {
    for (int number = from; number < to; number++) {
      await(publish(bus, site, number));
    }
  }

  private static CompletionStage<Stored> publish(EventBus bus, String site, int number) {
    String value = site + "-" + number;
    return orders(bus).publish(value, Meta.key("key-" + number % 2).eventId(value));
  }

  private static void awaitEvents(EventBus bus, int count) throws Exception {
    awaitUntil(
        () -> Probes.statusOf(orders(bus)).isPresent() && replay(orders(bus)).size() >= count);
  }

  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic(TOPIC, Codec.utf8()).durable();
  }

  private EventBus start(String site, EventBus... seeds) {
    return EventBus.builder()
        .listen("/memory/" + (7301 + SITES.indexOf(site)))
        .dataCentre(site)
        .dataFolder(directory.resolve(site))
        .config("kaiku.durable.catalogue { enabled = on, managers = all }")
        .seeds(Stream.of(seeds).map(seed -> addressOf(seed.peer())).toArray(String[]::new))
        .startBlocking();
  }
}
