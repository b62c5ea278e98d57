package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.nats.client.Connection;
import io.nats.client.Message;
import io.nats.client.Options;
import io.nats.client.Subscription;
import io.nats.client.impl.Headers;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the requests, queue groups and live events of clients at different gateways. */
class SeveralGatewaysTest extends GatewayFixture {
  @Test
  void aRequestReachesEverySubscriberAndOneOfEachGroupWithAllReplies() throws Exception {
    Connection caller = connect(gateway("a"), Options.Builder::reportNoResponders);
    NatsGateway second = gateway("b");
    List<Connection> responders = List.of(connect(second), connect(gateway("c")));
    Subscription watcher = subscribe(caller, "api.>");
    for (Connection responder : responders) {
      responder
          .createDispatcher(
              request -> {
                for (String part : numbers(3)) {
                  responder.publish(
                      request.getReplyTo(), new Headers().add("Part", part), request.getData());
                }
              })
          .subscribe("api.*", "workers");
      responder.flush(TIMEOUT);
    }
    Subscription replies = subscribe(caller, "custom.inbox");

    for (String number : numbers(20)) {
      caller.publish("api.prices", "custom.inbox", bytes(number));
      for (String part : numbers(3)) {
        Message reply = replies.nextMessage(TIMEOUT);
        assertThat(text(reply) + " " + reply.getHeaders().getFirst("Part"))
            .isEqualTo(number + " " + part);
      }
      assertThat(text(watcher.nextMessage(TIMEOUT))).isEqualTo(number);
      if (number.equals("10")) {
        Wait.value(responders.getFirst().drain(TIMEOUT));
      }
    }

    watcher.unsubscribe();
    network.kill("c");
    Wait.until(
        "the last responder is forgotten",
        () ->
            Wait.failure(caller.requestWithTimeout("api.prices", null, Duration.ofSeconds(1)))
                .toString()
                .contains("503"));
  }

  @Test
  void aWatcherTakesNoRequestFromAJavaServiceAndAGatewayGetsItOnce() throws Exception {
    var prices = network.bus("java").requests("prices", Codec.utf8(), Codec.utf8());
    var unused = prices.respond(request -> "3");
    Connection caller = connect(gateway("a"));
    Connection responder = connect(gateway("b", builder -> builder.requests("stock")));
    Subscription watcher = subscribe(caller, "prices");
    Subscription stock = subscribe(responder, "stock");
    for (String subject : List.of("prices", "stock")) {
      Wait.value(network.bus("a").requests(subject, Codec.utf8(), Codec.utf8()).ready());
    }

    assertThat(text(request(caller, "prices", "tea"))).isEqualTo("3");
    assertThat(text(watcher.nextMessage(TIMEOUT))).isEqualTo("tea");
    for (String number : numbers(20)) {
      caller.publish("stock", "_INBOX.stock", bytes(number));
      assertThat(text(stock.nextMessage(TIMEOUT))).isEqualTo(number);
    }
  }

  @Test
  void aMessageReachesAnInboxAtAnotherGateway() throws Exception {
    Connection caller = connect(gateway("a"));
    Connection worker = connect(gateway("b"));
    Subscription inbox = subscribe(caller, caller.createInbox());

    worker.publish(inbox.getSubject(), new Headers().add("Job", "1"), bytes("done"));

    Message result = inbox.nextMessage(TIMEOUT);
    assertThat(text(result) + " " + result.getHeaders().getFirst("Job")).isEqualTo("done 1");
  }

  @Test
  void aQueueGroupGetsTheMessagesOfAMemberWithoutEchoAtItsOtherMembers() throws Exception {
    Connection publisher = connect(gateway("a"), Options.Builder::noEcho);
    Connection worker = connect(gateway("b"));
    Subscription own = publisher.subscribe("jobs", "q");
    Subscription other = worker.subscribe("jobs", "q");
    worker.flush(TIMEOUT);
    publisher.flush(TIMEOUT);

    numbers(200).forEach(number -> publisher.publish("jobs", bytes(number)));

    Set<String> received = new HashSet<>();
    for (int i = 0; i < 200; i++) {
      Message job = other.nextMessage(TIMEOUT);
      assertThat(job.getReplyTo()).isNull();
      assertThat(job.hasHeaders()).isFalse();
      received.add(text(job));
    }
    assertThat(received).containsExactlyInAnyOrderElementsOf(numbers(200));
    assertThat(own.getPendingMessageCount()).isZero();
  }

  @Test
  void aMessageThatOnlyItsEchoCouldGiveToAQueueGroupIsRefusedByName() throws Exception {
    Wait.value(topic("java", "jobs").consumer().group("q").start(job -> {}).ready());
    Connection publisher = connect(gateway("a"), Options.Builder::noEcho);
    Subscription own = publisher.subscribe("jobs", "q");
    publisher.flush(TIMEOUT);

    Wait.until(
        "the gateway has a share",
        () -> {
          publisher.publish("jobs", bytes(1));
          return !errors.isEmpty();
        });

    assertThat(nextError()).contains("does not support echo: false");
    assertThat(own.getPendingMessageCount()).isZero();
  }

  @Test
  void aQueueGroupLosesNothingToAMemberOnItsBareTopic() throws Exception {
    Connection first = connect(gateway("a"));
    Connection second = connect(gateway("b"));
    Subscription bare = first.subscribe("jobs", "q");
    first.flush(TIMEOUT);
    Subscription mail = second.subscribe("jobs.mail", "q");
    second.flush(TIMEOUT);

    for (String number : numbers(200)) {
      second.publish("jobs.mail", bytes(number));
      second.publish("jobs", bytes(number));
    }

    for (Subscription member : List.of(bare, mail)) {
      Set<String> received = new HashSet<>();
      while (received.size() < 200) {
        received.add(text(member.nextMessage(TIMEOUT)));
      }
      assertThat(received).containsExactlyInAnyOrderElementsOf(numbers(200));
    }
  }

  @Test
  void eventsWithoutASubscriberWaitUnsealedForTheFirstRemoteOne() throws Exception {
    Connection client = connect(gateway("a"));
    Subscription own = subscribe(client, "news");
    var pubSub = network.bus("a").peer().runtime().durable().pubSub();
    Wait.until("no peers are expected", () -> !pubSub.isExpectingPeers());

    numbers(100).forEach(number -> client.publish("news", bytes(number)));
    client.flush(TIMEOUT);

    assertThat(text(own.nextMessage(TIMEOUT))).isEqualTo("1");
    assertThat(pubSub.counters().peek("news").published()).isZero();
    assertThat(Inbox.of(topic("java", "news")).takeValues(100)).isEqualTo(numbers(100));

    client.publish("local", bytes("earlier"));
    client.flush(TIMEOUT);
    Inbox<String> local = Inbox.of(topic("a", "local"));
    client.publish("local", bytes("later"));
    assertThat(local.take().value()).isEqualTo("later");
    Wait.until("both count", () -> pubSub.counters().peek("local").published() == 2);
  }

  @Test
  void waitingEventsKeepTheirOrderIfTheGatewayForgetsTheirTopic() throws Exception {
    Connection client = connect(gateway("a"));
    var pubSub = network.bus("a").peer().runtime().durable().pubSub();
    EventTopic<String> news = topic("java", "news");
    Wait.until("no peers are expected", () -> !pubSub.isExpectingPeers());
    client.publish("news", bytes("1"));
    numbers(4_096).forEach(number -> client.publish("other-" + number, bytes("")));
    client.flush(TIMEOUT);

    Inbox<String> inbox = Inbox.of(news);
    client.publish("news", bytes("2"));

    assertThat(inbox.takeValues(2)).containsExactly("1", "2");
  }
}
