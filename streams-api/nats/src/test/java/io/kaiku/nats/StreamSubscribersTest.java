package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.nats.client.Connection;
import io.nats.client.Message;
import io.nats.client.Options;
import io.nats.client.Subscription;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Core subscribers of the subjects that a stream stores, and of those to which it pushes. */
class StreamSubscribersTest extends StreamFixture {

  @Test
  void aPublisherWithoutEchoDoesNotGetItsStoredMessages() throws Exception {
    call("STREAM.CREATE.ORDERS", "{'subjects': ['orders.>']}");
    Connection silent = connect(gateway, Options.Builder::noEcho);
    List<Subscription> own =
        List.of(silent.subscribe("orders.>"), silent.subscribe("orders.>", "q"));
    silent.flush(TIMEOUT);
    Subscription other = subscribe(client, "orders.>");

    silent.jetStream().publish("orders.new", bytes("own"));
    client.jetStream().publish("orders.new", bytes("foreign"));

    Message first = other.nextMessage(TIMEOUT);
    assertThat(text(first)).isEqualTo("own");
    assertThat(first.hasHeaders()).isFalse();
    for (Subscription subscription : own) {
      assertThat(text(subscription.nextMessage(TIMEOUT))).isEqualTo("foreign");
    }
  }

  @Test
  void aPushConsumerCopiesToAllGatewaysAndTakesTheAcknowledgementsOfEach() throws Exception {
    call("STREAM.CREATE.ORDERS", "{'subjects': ['orders.>']}");
    Connection remote = connect(gateway("b"));
    call(
        "CONSUMER.CREATE.ORDERS.all",
        "{'config': {'durable_name': 'all', 'ack_policy': 'explicit', 'deliver_subject':"
            + " '_INBOX.all', 'ack_wait': 600000000000}}");
    Subscription watcher = subscribe(client, "_INBOX.all");
    Subscription worker = subscribe(remote, "_INBOX.all");

    publish("orders.new", 100);

    Set<String> watched = new HashSet<>();
    Set<String> handled = new HashSet<>();
    for (int i = 0; i < 100; i++) {
      watched.add(text(watcher.nextMessage(TIMEOUT)));
      Message order = worker.nextMessage(TIMEOUT);
      handled.add(text(order));
      if (i % 10 == 0) {
        order.ackSync(TIMEOUT);
      } else {
        order.ack();
      }
    }
    assertThat(List.of(watched, handled)).containsOnly(Set.copyOf(numbers(100)));
    Wait.until(
        "all are acknowledged",
        () ->
            text(request(client, "$JS.API.CONSUMER.INFO.ORDERS.all", ""))
                .matches(".*\"ack_floor\":\\{[^}]*\"stream_seq\":100}.*"));
  }

  @Test
  void subscribersAtAllGatewaysCanRespondToAStoredMessage() throws Exception {
    call("STREAM.CREATE.ORDERS", "{'subjects': ['orders.>', 'returns.>']}");
    Connection remote = connect(gateway("b"));
    Subscription inbox = subscribe(client, client.createInbox());

    for (String subject : List.of("orders.new", "returns.new")) {
      respond(client, subject, order -> "near");
      respond(remote, subject, order -> "far");
      client.publish(subject, inbox.getSubject(), bytes("tea"));

      List<String> replies = new ArrayList<>();
      while (replies.size() < 3) {
        replies.add(text(inbox.nextMessage(TIMEOUT)).replaceAll(".*(ORDERS).*", "$1"));
      }
      assertThat(replies).containsExactlyInAnyOrder("ORDERS", "near", "far");
    }
  }
}
