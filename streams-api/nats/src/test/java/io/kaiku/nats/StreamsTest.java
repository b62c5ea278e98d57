package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Start;
import io.kaiku.testkit.Inbox;
import io.nats.client.Connection;
import io.nats.client.ConsumerContext;
import io.nats.client.JetStream;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.PublishAck;
import io.nats.client.impl.Headers;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests the names, subjects and limits of streams, and the access to their messages. */
class StreamsTest extends StreamFixture {
  @Test
  void aStreamStoresOnlyItsSubjectsAtEveryGatewayAtOnce() throws Exception {
    Connection other = connect(gateway("b"));
    respond(other, "orders.get", text -> "found " + text);
    Inbox<String> atJava = Inbox.of(topic("java", "returns"));
    call("STREAM.CREATE.Shop", "{'subjects': ['orders.events.>', 'returns']}");

    other.publish("orders.events.placed", bytes("tea"));
    PublishAck second = other.jetStream().publish("returns", bytes("jam"));

    assertThat(second.getStream() + " " + second.getSeqno()).isEqualTo("Shop 2");
    assertThat(atJava.take().value()).isEqualTo("jam");
    assertThat(text(request(client, "orders.get", "7"))).isEqualTo("found 7");
    assertThat(client.jetStreamManagement().getMessage("Shop", 1).getSubject())
        .isEqualTo("orders.events.placed");
    assertThat(send("STREAM.CREATE.SHOP", json("{'subjects': ['orders.*.placed']}")).toString())
        .contains("10065");
  }

  @Test
  void aStreamWhoseNameDiffersOnlyInItsCaseIsAnotherOne() throws Exception {
    call("STREAM.CREATE.orders", "{'subjects': ['orders.>']}");
    publish("orders.placed", 1);

    call("STREAM.CREATE.ORDERS", "{'subjects': ['sales.>']}");
    call("STREAM.DELETE.ORDERS", "{}");

    assertThat(send("STREAM.DELETE.ORDERS", json("{}")).toString()).contains("10059");
    assertThat(call("STREAM.INFO.orders", "{}").at("/state/messages").asInt()).isEqualTo(1);
  }

  @Test
  void anUpdateRemovesTheLimitsThatAClientHasSet() throws Exception {
    call(
        "STREAM.CREATE.t",
        "{'subjects': ['t.>'], 'max_bytes': 100000, 'max_age': 3600000000000, 'description': 'd'}");

    JsonNode config = call("STREAM.UPDATE.t", "{'max_bytes': -1, 'max_age': 0}").path("config");

    assertThat(config.path("max_age") + " " + config.path("max_bytes")).isEqualTo("0 -1");
    assertThat(config.has("description")).isFalse();
    assertThat(Wait.value(network.bus("a").catalogue().find("t")).orElseThrow().toString())
        .contains("max-bytes=0", "max-age=PT2562047H");
  }

  @Test
  void aPurgeHidesMessagesAtOnceAndFreesTheirSpace() throws Exception {
    call("STREAM.CREATE.t", "{'subjects': ['t', 't.>']}");
    publish("t", 100);
    ConsumerContext consumer =
        client
            .getStreamContext("t")
            .createOrUpdateConsumer(ConsumerConfiguration.builder().durable("c").build());
    assertThat(text(consumer.next(TIMEOUT))).isEqualTo("1");
    DurableTopic<String> topic = topic("a", "t").durable();

    assertThat(call("STREAM.PURGE.t", "{'keep': 2}").path("purged").asInt()).isEqualTo(98);

    assertThat(text(consumer.next(TIMEOUT))).isEqualTo("99");
    assertThat(send("STREAM.MSG.GET.t", json("{'seq': 98}")).toString()).contains("10037");
    Wait.until(
        "the keeper has applied it",
        () -> Wait.value(topic.status()).keepers().getFirst().events() == 2);
    List<String> replayed = new ArrayList<>();
    Wait.value(topic.replay(Start.beginning()).forEach(event -> replayed.add(event.value())));
    assertThat(replayed).containsExactly("99", "100");

    client.jetStream().publish("t", new byte[500_000]);
    call("STREAM.PURGE.t", "{}");
    call("STREAM.UPDATE.t", "{'description': 'no update undoes a purge'}");
    Wait.until(
        "the space is free", () -> Wait.value(topic.status()).keepers().getFirst().bytes() < 1_000);
    publish("t", 1);
    JsonNode state = call("STREAM.INFO.t", "{}").path("state");
    assertThat(state.path("messages") + " " + state.path("first_seq")).isEqualTo("1 102");
    assertThat(client.jetStreamManagement().getMessage("t", 102).getData()).isEqualTo(bytes("1"));
  }

  private List<Long> publishIds(List<String> ids) throws Exception {
    JetStream jetStream = client.jetStream();
    return ids.stream()
        .map(id -> jetStream.publishAsync("t", new Headers().add("Nats-Msg-Id", id), bytes(id)))
        .toList()
        .stream()
        .map(acknowledgement -> Wait.value(acknowledgement).getSeqno())
        .toList();
  }

  private String state() throws Exception {
    JsonNode state = call("STREAM.INFO.t", "{}").path("state");
    return state.path("messages") + " in " + state.path("first_seq") + "-" + state.path("last_seq");
  }

  private JsonNode consumer(String name, String fields) throws Exception {
    return call(
        "CONSUMER.CREATE.t." + name, "{'config': {'name': '" + name + "', " + fields + "}}");
  }

  @Test
  void noResultCountsADuplicate() throws Exception {
    call("STREAM.CREATE.t", "{'subjects': ['t', 't.>']}");

    assertThat(publishIds(List.of("a", "a", "b", "c", "c", "c")))
        .containsExactly(1L, 1L, 3L, 4L, 4L, 4L);
    assertThat(state()).isEqualTo("3 in 1-4");
    assertThat(send("STREAM.MSG.GET.t", json("{'seq': 2}")).toString()).contains("10037");
    Map<String, String> kinds =
        Map.of(
            "stored",
            "'durable_name': 'stored', 'ack_policy': 'explicit'",
            "ordered",
            "'ack_policy': 'none'");
    for (var kind : kinds.entrySet()) {
      assertThat(consumer(kind.getKey(), kind.getValue()).path("num_pending").asInt()).isEqualTo(3);
      assertThat(
              client.getConsumerContext("t", kind.getKey()).next(TIMEOUT).metaData().pendingCount())
          .isEqualTo(2);
    }
    consumer("latest", "'ack_policy': 'none', 'deliver_policy': 'last'");
    assertThat(text(client.getConsumerContext("t", "latest").next(TIMEOUT))).isEqualTo("c");

    assertThat(call("STREAM.PURGE.t", "{'keep': 2}").path("purged").asInt()).isEqualTo(1);
    assertThat(state()).isEqualTo("2 in 3-4");
    assertThat(call("STREAM.PURGE.t", "{}").path("purged").asInt()).isEqualTo(2);
    assertThat(state()).isEqualTo("0 in 5-4");
  }

  @Test
  void aPurgeKeepsExactlyTheLastMessagesAmongManyDuplicates() throws Exception {
    call("STREAM.CREATE.t", "{'subjects': ['t', 't.>']}");
    var random = new SplittableRandom(1);
    publishIds(
        numbers(900).stream()
            .flatMap(id -> Collections.nCopies(random.nextInt(1, 5), id).stream())
            .toList());

    for (int kept : List.of(2_000, 850, 777, 601, 333, 2)) {
      call("STREAM.PURGE.t", "{'keep': " + kept + "}");
      long first = call("STREAM.INFO.t", "{}").at("/state/first_seq").asLong();
      List<String> left = new ArrayList<>();
      Wait.value(
          topic("a", "t")
              .durable()
              .replay(Start.atOffset(first))
              .forEach(event -> left.add(event.value())));
      assertThat(left).isEqualTo(numbers(900).subList(Math.max(0, 900 - kept), 900));
    }
  }

  /** The reference is compared with the official schemas in deploy/interop/nats/run. */
  @Test
  void eachFieldIsTreatedAsTheReferenceSays() throws Exception {
    call("STREAM.CREATE.t", "{'subjects': ['t', 't.>']}");
    Map<String, String> operations =
        Map.of(
            "A stream", "STREAM.UPDATE.t",
            "A consumer", "CONSUMER.CREATE.t.c",
            "Purging", "STREAM.PURGE.t",
            "Getting a message", "STREAM.MSG.GET.t",
            "Information about a stream", "STREAM.INFO.t",
            "Listing consumers", "CONSUMER.NAMES.t");
    for (var operation : operations.entrySet()) {
      List<String> refused = FieldTable.read().get(operation.getKey()).refused();
      assertThat(refused).isNotEmpty();
      for (String field : refused) {
        ObjectNode given = json("{}").put(field, 1);
        JsonNode body =
            operation.getKey().equals("A consumer") ? json("{}").set("config", given) : given;
        assertThat(send(operation.getValue(), body).at("/error/description").asText())
            .contains("does not support", field);
      }
    }
  }

  @Test
  void aStreamWithoutSubjectsTakesOnlyItsName() throws Exception {
    assertThat(call("STREAM.CREATE.t", "{}").at("/config/subjects")).hasToString("[\"t\"]");
    respond(client, "t.price", text -> "3");

    assertThat(text(request(client, "t.price", ""))).isEqualTo("3");
    assertThat(client.jetStream().publish("t", bytes("tea")).getSeqno()).isOne();
  }
}
