package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Samples.found;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.nats.NatsGateway;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.TreeMap;

/**
 * JetStream streams at a lone keeper. {@code SHOP} has subjects of two other topics, the default
 * limits, a purged message, a duplicate, and a durable consumer that has acknowledged a part of its
 * messages. {@code AUDIT} has stated limits, among them a {@code max_age} of seven days.
 */
record NatsSample(Path directory) implements Samples.Sample {
  private static final int MESSAGES = 8;

  private interface Session {
    void run(EventBus bus, NatsClient client) throws Exception;
  }

  @Override
  public void write() throws Exception {
    withGateway(
        (bus, client) -> {
          call(
              client,
              "STREAM.CREATE.SHOP",
              "{'name':'SHOP','subjects':['orders.*.created','payments.>'],'description':'sample',"
                  + "'metadata':{'team':'shop'},'duplicate_window':"
                  + Duration.ofDays(1).toNanos()
                  + "}");
          call(
              client,
              "STREAM.CREATE.AUDIT",
              "{'name':'AUDIT','subjects':['audit.>'],'max_bytes':1073741824,'discard':'old',"
                  + "'max_age':"
                  + Duration.ofDays(7).toNanos()
                  + "}");
          requireSuccess(NatsClient.json(client.request("audit.login", "admin")));
          for (int number : List.of(1, 2, 3, 4, 5, 4, 6, 7, MESSAGES)) {
            requireSuccess(publish(client, number));
          }
          call(client, "STREAM.PURGE.SHOP", "{'seq':2}");
          call(
              client,
              "CONSUMER.CREATE.SHOP.billing",
              "{'stream_name':'SHOP','config':{'durable_name':'billing','ack_policy':'explicit',"
                  + "'filter_subject':'payments.>','max_deliver':5,'max_ack_pending':1}}");
          acknowledgeNext(client);
        });
  }

  @Override
  public void read() throws Exception {
    withGateway(
        (bus, client) -> {
          for (String stream : List.of("SHOP", "AUDIT")) {
            JsonNode info = call(client, "STREAM.INFO." + stream, "");
            describe(
                stream,
                info.path("config"),
                "subjects",
                "description",
                "max_age",
                "max_bytes",
                "discard",
                "duplicate_window");
            describe(stream, info.path("config").path("metadata"), "team");
            describe(
                stream, info.path("state"), "messages", "first_seq", "last_seq", "consumer_count");
          }
          for (int sequence = 1; sequence <= MESSAGES + 1; sequence++) {
            JsonNode message =
                client.api("STREAM.MSG.GET.SHOP", "{'seq':" + sequence + "}").path("message");
            found(
                "SHOP message",
                sequence,
                message.isMissingNode()
                    ? "is missing"
                    : String.join(
                        " ",
                        message.path("subject").asText(),
                        message.path("time").asText(),
                        decode(message.path("data")),
                        decode(message.path("hdrs")).lines().sorted().toList().toString()));
          }
          describe(
              "billing",
              call(client, "CONSUMER.INFO.SHOP.billing", "").path("config"),
              "ack_policy",
              "filter_subject",
              "max_deliver",
              "max_ack_pending");
          found("repeated ID is a duplicate", publish(client, 2).path("duplicate").asBoolean());
          found("new message is stored in", publish(client, MESSAGES + 2).path("stream"));
          for (int i = 0; i < MESSAGES / 2; i++) {
            found("billing receives", i, acknowledgeNext(client));
          }
          for (var event : Probes.replay(bus.topic("audit", Codec.utf8()).durable())) {
            found("Java reads", event.subject(), event.value(), new TreeMap<>(event.headers()));
          }
        });
  }

  /** Publishes an even number as a payment, and an odd one as an order. */
  private static JsonNode publish(NatsClient client, int number) throws IOException {
    return NatsClient.json(
        client.request(
            number % 2 == 0 ? "payments.card" : "orders.eu.created",
            "message-" + number,
            "Nats-Msg-Id: id-" + number,
            "Kaiku-Key: key-" + number % 3,
            "Tenant: a",
            "Tenant: b"));
  }

  private static String acknowledgeNext(NatsClient client) throws IOException {
    var message = client.request("$JS.API.CONSUMER.MSG.NEXT.SHOP.billing", "{\"batch\":1}");
    if (message.replyTo().isEmpty()) {
      throw new IOException("the pull has returned no message, but " + message);
    }
    client.request(message.replyTo(), "+ACK");
    return message.subject() + " " + message.payload();
  }

  private static void describe(String label, JsonNode object, String... fields) {
    for (String field : fields) {
      if (object.has(field)) {
        found(label, field, object.get(field));
      }
    }
  }

  private static String decode(JsonNode base64) {
    return new String(Base64.getDecoder().decode(base64.asText()), ISO_8859_1);
  }

  private static JsonNode call(NatsClient client, String operation, String body)
      throws IOException {
    return requireSuccess(client.api(operation, body));
  }

  private static JsonNode requireSuccess(JsonNode response) throws IOException {
    if (response.isMissingNode() || response.has("error")) {
      throw new IOException("the gateway has refused a request: " + response);
    }
    return response;
  }

  private void withGateway(Session session) throws Exception {
    try (EventBus bus =
            EventBus.builder()
                .listen("/memory/0")
                .dataFolder(directory)
                .keepOrdered()
                .startBlocking();
        NatsGateway gateway = NatsGateway.builder(bus).listen("0").start();
        var client = new NatsClient(gateway.urls().getFirst())) {
      session.run(bus, client);
    }
  }
}
