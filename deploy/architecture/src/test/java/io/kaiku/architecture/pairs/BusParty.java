package io.kaiku.architecture.pairs;

import static io.kaiku.architecture.pairs.Network.done;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.util.function.Consumer;

/** A service with the Java API. */
record BusParty(EventBus bus, boolean isDevice) implements Party {
  @Override
  public void receive(Mode mode, String name, Consumer<String> consumer) {
    EventTopic<String> topic = bus.topic(name, Codec.utf8());
    MessageHandler<String> handler = message -> consumer.accept(message.value());
    switch (mode) {
      case LIVE -> done(topic.consumer().start(handler).ready());
      case GROUP -> done(topic.consumer().group("workers").start(handler).ready());
      case DURABLE -> done(topic.durable().consumer("workers").start(handler).ready());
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
      assertThat(done(bus.requests(name, Codec.utf8(), Codec.utf8()).request(text)))
          .isEqualTo("ok");
    } else if (mode == Mode.DURABLE && !isDevice) {
      done(topic.durable().publish(text, Meta.key("key")));
    } else {
      done(topic.publish(text, Meta.key("key")));
    }
  }
}
