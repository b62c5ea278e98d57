package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Postbox;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * The catalogue of a lone keeper or a group: an {@link OrderHistory}, a topic that has every
 * property and was changed, a deleted topic, and a postbox with an unread message.
 */
record CatalogueHistory(EventBus bus) {
  void writeFirstPart() throws Exception {
    Set<PeerId> self = Set.of(bus.peer().id());
    declare(TopicDefinition.of(OrderHistory.TOPIC).withDeduplicationWindow(Duration.ofDays(1)));
    declare(
        TopicDefinition.of("audit")
            .withMaxAge(Duration.ofDays(30))
            .withMaxBytes(1 << 30)
            .withDiscardOldest(true)
            .withMaxEventsPerPublisher(1_000)
            .withDeduplicationWindow(Duration.ZERO)
            .withCopies(1)
            .withDataCentres(1)
            .withPublishers(self)
            .withReaders(self)
            .withManagers(self));
    declare(TopicDefinition.of("deleted"));
    await(topic("deleted").publish("must not return"));
    declare(TopicDefinition.of("notes.postbox"));
    try (DurableConsumer recipient = notes().receive(message -> {})) {
      await(recipient.ready());
    }
    new OrderHistory(bus).writeFirstPart();
  }

  void writeSecondPart() throws Exception {
    await(bus.catalogue().change("audit", topic -> topic.withMaxAge(Duration.ofDays(90))));
    await(bus.catalogue().delete("deleted"));
    await(notes().send(bus.id(), "grüße", Meta.key("greeting")));
    new OrderHistory(bus).writeSecondPart();
  }

  void read(String label) throws Exception {
    for (TopicDefinition topic : await(bus.catalogue().list())) {
      found(
          label,
          "topic",
          topic.name(),
          topic.maxAge(),
          topic.maxBytes(),
          topic.discardOldest(),
          topic.maxEventsPerPublisher(),
          topic.deduplicationWindow(),
          topic.copies(),
          topic.dataCentres(),
          topic.publishers(),
          topic.readers(),
          topic.managers());
    }
    new OrderHistory(bus).read(label);
    var note = new CompletableFuture<Message<String>>();
    try (DurableConsumer recipient = notes().receive(note::complete)) {
      await(recipient.ready());
      found(label, "postbox", note.join().key(), note.join().value());
    }
    declare(TopicDefinition.of("deleted"));
    await(topic("deleted").publish("new"));
    found(label, "declared again", Probes.valuesAndOffsets(topic("deleted")));
  }

  private void declare(TopicDefinition topic) {
    await(bus.catalogue().declare(topic));
  }

  private DurableTopic<String> topic(String name) {
    return bus.topic(name, Codec.utf8()).durable();
  }

  private Postbox<String> notes() {
    return bus.postbox("notes", Codec.utf8());
  }
}
