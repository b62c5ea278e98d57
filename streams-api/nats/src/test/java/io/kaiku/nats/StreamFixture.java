package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.harness.Wait;
import io.nats.client.Connection;
import io.nats.client.JetStream;
import java.io.IOException;
import org.junit.jupiter.api.BeforeEach;

/** A keeper, a gateway and a client, which sends JetStream's requests as JSON. */
abstract class StreamFixture extends GatewayFixture {
  private static final JsonMapper JSON = new JsonMapper();

  NatsGateway gateway;
  Connection client;

  @BeforeEach
  void startGateway() throws Exception {
    network.keepOrdered();
    gateway = gateway("a");
    client = connect(gateway);
  }

  final JsonNode call(String operation, String body) throws IOException {
    return call(operation, json(body));
  }

  final JsonNode call(String operation, JsonNode body) throws IOException {
    JsonNode response = send(operation, body);
    assertThat(response.has("error")).as("%s", response).isFalse();
    return response;
  }

  final JsonNode send(String operation, JsonNode body) throws IOException {
    return JSON.readTree(request(client, "$JS.API." + operation, body.toString()).getData());
  }

  /** Parses JSON that has single quotes. */
  static ObjectNode json(String text) throws IOException {
    return (ObjectNode) JSON.readTree(text.replace('\'', '"'));
  }

  /** Stores the numbers from 1 on. */
  final void publish(String subject, int count) throws IOException {
    JetStream jetStream = client.jetStream();
    numbers(count).stream()
        .map(number -> jetStream.publishAsync(subject, bytes(number)))
        .toList()
        .forEach(Wait::value);
  }
}
