package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.nats.client.Connection;
import io.nats.client.ConsumerContext;
import io.nats.client.Message;
import io.nats.client.StreamContext;
import io.nats.client.api.AckPolicy;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.OrderedConsumerConfiguration;
import io.nats.client.api.StreamConfiguration;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A NATS client in one of the two sites of a replicated topic. */
class JetStreamSitesTest extends GatewayFixture {
  @Test
  void aConsumerReceivesTheOriginsInItsMetadata() throws Exception {
    for (String site : List.of("eu", "us")) {
      network.start(site, bus -> bus.dataCentre(site).keepOrdered());
    }
    var replicated = TopicDefinition.of("t").withSites("eu", "us");
    // It fails until the announcement of the other keeper has arrived.
    Wait.untilAsserted(() -> Wait.value(network.bus("us").catalogue().declare(replicated)));
    Connection client = connect(gateway("us"));
    StreamContext stream = client.getStreamContext("t");
    ConsumerContext index = stream.createOrUpdateConsumer(consumer("index", "all"));
    ConsumerContext billing = stream.createOrUpdateConsumer(consumer("billing", "own"));

    Wait.value(topic("eu", "t").durable().publish("created"));
    assertThat(take(index)).isEqualTo("created");
    client.jetStream().publish("t", bytes("cancelled"));

    assertThat(take(index)).isEqualTo("cancelled");
    assertThat(take(billing)).isEqualTo("cancelled");
    assertThat(text(stream.createOrderedConsumer(new OrderedConsumerConfiguration()).next(TIMEOUT)))
        .isEqualTo("created");

    assertThatThrownBy(() -> stream.createOrUpdateConsumer(consumer("audit", "")))
        .hasMessageContaining("kaiku.origins");
    assertThatThrownBy(() -> stream.createOrUpdateConsumer(consumer("index", "own")))
        .hasMessageContaining("cannot change");
    Wait.value(
        topic("us", "t")
            .durable()
            .createSubscription("audit", Start.beginning(), Origins.site("us")));
    assertThat(take(stream.createOrUpdateConsumer(consumer("audit", "")))).isEqualTo("cancelled");

    client
        .jetStreamManagement()
        .updateStream(StreamConfiguration.builder().name("t").maxAge(Duration.ofDays(2)).build());
    assertThat(Wait.value(network.bus("eu").catalogue().find("t")).orElseThrow())
        .returns(Duration.ofDays(2), TopicDefinition::maxAge)
        .returns(List.of("eu", "us"), TopicDefinition::sites);
  }

  private static ConsumerConfiguration consumer(String name, String origins) {
    return ConsumerConfiguration.builder()
        .durable(name)
        .ackPolicy(AckPolicy.Explicit)
        .metadata(origins.isEmpty() ? Map.of() : Map.of("kaiku.origins", origins))
        .build();
  }

  private static String take(ConsumerContext consumer) throws Exception {
    Message message = consumer.next(TIMEOUT);
    message.ackSync(TIMEOUT);
    return text(message);
  }
}
