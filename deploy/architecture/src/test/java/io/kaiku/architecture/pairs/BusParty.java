package io.kaiku.architecture.pairs;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.codec.Codec;
import java.util.function.Consumer;

/** A service with the Java API. */
record BusParty(EventBus bus, boolean isDevice) implements Party {
  @Override
  public void receive(Mode mode, String name, Consumer<String> consumer) {
    EventTopic<String> topic = bus.topic(name, Codec.utf8());
    MessageHandler<String> handler = message -> consumer.accept(message.value());
    switch (mode) {
      case LIVE -> Wait.value(topic.consumer().start(handler).ready());
      case GROUP -> Wait.value(topic.consumer().group("workers").start(handler).ready());
      case DURABLE -> Wait.value(topic.durable().consumer("workers").start(handler).ready());
      case REPLICATED ->
          Wait.value(
              topic
                  .durable()
                  .consumer("workers")
                  .origins(Origins.allSites())
                  .start(handler)
                  .ready());
      case REQUEST ->
          bus.requests(name, Codec.utf8(), Codec.utf8())
              .respond(
                  request -> {
                    consumer.accept(request.value());
                    return "ok";
                  });
    }
  }

  @Override
  public void send(Mode mode, String name, String text) {
    EventTopic<String> topic = bus.topic(name, Codec.utf8());
    if (mode == Mode.REQUEST) {
      assertThat(Wait.value(bus.requests(name, Codec.utf8(), Codec.utf8()).request(text)))
          .isEqualTo("ok");
    } else if (mode.isStored() && !isDevice) {
      Wait.value(topic.durable().publish(text, Meta.key("key")));
    } else {
      Wait.value(topic.publish(text, Meta.key("key")));
    }
  }
}
