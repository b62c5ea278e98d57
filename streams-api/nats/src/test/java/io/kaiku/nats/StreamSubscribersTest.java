package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import io.nats.client.Connection;
import io.nats.client.Message;
import io.nats.client.Options;
import io.nats.client.Subscription;
import java.util.ArrayList;
import java.util.List;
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
