package io.kaiku.architecture.pairs;

import static io.kaiku.architecture.pairs.Fleet.TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.nats.client.Connection;
import io.nats.client.Message;
import io.nats.client.MessageHandler;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.KeyValueEntry;
import io.nats.client.api.KeyValueWatcher;
import java.util.Map;
import java.util.function.Consumer;

/** A service with the official NATS client. */
record NatsParty(Connection client) implements Party {
  @Override
  public void receive(Mode mode, String topic, Consumer<String> consumer) throws Exception {
    MessageHandler handler =
        message -> {
          consumer.accept(new String(message.getData(), UTF_8));
          if (mode == Mode.REQUEST) {
            client.publish(message.getReplyTo(), "ok".getBytes(UTF_8));
          } else if (mode.isStored()) {
            message.ack();
          }
        };
    switch (mode) {
      case LIVE, REQUEST -> client.createDispatcher(handler).subscribe(topic);
      case GROUP -> client.createDispatcher(handler).subscribe(topic, "workers");
      case DURABLE, REPLICATED ->
          client
              .getStreamContext(topic)
              .createOrUpdateConsumer(
                  ConsumerConfiguration.builder()
                      .durable("workers")
                      .metadata(mode == Mode.REPLICATED ? Map.of("kaiku.origins", "all") : Map.of())
                      .build())
              .consume(handler);
      case TABLE ->
          client
              .keyValue(topic)
              .watchAll(
                  new KeyValueWatcher() {
                    @Override
                    public void watch(KeyValueEntry entry) {
                      consumer.accept(entry.getValueAsString());
                    }

                    @Override
                    public void endOfData() {}
                  });
      case ENTITY, TIMER -> throw new IllegalArgumentException("NATS has no " + mode);
    }
    client.flush(TIMEOUT);
  }

  @Override
  public void send(Mode mode, String topic, String text) throws Exception {
    byte[] data = text.getBytes(UTF_8);
    switch (mode) {
      case LIVE, GROUP -> client.publish(topic, data);
      case DURABLE, REPLICATED -> client.jetStream().publish(topic, data);
      case TABLE -> client.keyValue(topic).put("key", data);
      case ENTITY, TIMER -> throw new IllegalArgumentException("NATS has no " + mode);
      case REQUEST -> {
        Message response = client.request(topic, data, TIMEOUT);
        assertThat(response.getData())
            .as("the response with %s", response.getHeaders())
            .asString(UTF_8)
            .isEqualTo("ok");
      }
    }
  }
}
