package io.kaiku.nats;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.nats.client.Connection;
import io.nats.client.ConsumerContext;
import io.nats.client.Dispatcher;
import io.nats.client.IterableConsumer;
import io.nats.client.JetStream;
import io.nats.client.JetStreamApiException;
import io.nats.client.JetStreamManagement;
import io.nats.client.Message;
import io.nats.client.Nats;
import io.nats.client.Options;
import io.nats.client.Subscription;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.DeliverPolicy;
import io.nats.client.api.OrderedConsumerConfiguration;
import io.nats.client.api.StreamConfiguration;
import io.nats.client.impl.Headers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The scenario of {@code deploy/interop/nats} on the official Java client. It prints what it
 * observes, which must not depend on the server at the URL in its argument.
 */
@SuppressWarnings("try") // The client's resources can be interrupted while they close.
public final class NatsScenario {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final Connection client;

  private NatsScenario(Connection client) {
    this.client = client;
  }

  public static void main(String[] arguments) throws Exception {
    try (Connection client =
        Nats.connect(
            Options.builder()
                .server(arguments[0])
                .connectionTimeout(TIMEOUT)
                .reportNoResponders()
                .build())) {
      var scenario = new NatsScenario(client);
      scenario.core();
      scenario.queueGroup();
      scenario.jetStream();
    }
  }

  private static void show(String what, Object... values) {
    System.out.println(what + ": " + Arrays.toString(values));
  }

  private static byte[] bytes(Object value) {
    return value.toString().getBytes(UTF_8);
  }

  private static String text(Message message) {
    return new String(message.getData(), UTF_8);
  }

  private void core() throws Exception {
    Subscription placed = client.subscribe("java.*.placed");
    Subscription limited = client.subscribe("java.>").unsubscribe(1);
    client.publish("java.eu.paid", bytes("first"));
    client.publish("java.eu.placed", new Headers().add("X-Tag", "a", "b"), bytes("second"));
    client.flush(TIMEOUT);
    Message message = placed.nextMessage(TIMEOUT);
    show(
        "wildcard",
        message.getSubject(),
        text(message),
        message.getHeaders().keySet(),
        message.getHeaders().get("X-Tag"));
    show("limit", text(limited.nextMessage(TIMEOUT)), limited.isActive());

    client
        .createDispatcher(
            request -> client.publish(request.getReplyTo(), bytes("re " + text(request))))
        .subscribe("javaecho");
    show("request", text(client.request("javaecho", bytes("tea"), TIMEOUT)));
    show(
        "no responders",
        client
            .requestWithTimeout("javanone", null, TIMEOUT)
            .handle((reply, failure) -> failure.getMessage().contains("503"))
            .get());
  }

  private void queueGroup() throws Exception {
    List<String> handled = new CopyOnWriteArrayList<>();
    List<Dispatcher> workers =
        Stream.generate(() -> client.createDispatcher(job -> handled.add(text(job))))
            .limit(2)
            .toList();
    workers.forEach(worker -> worker.subscribe("javajobs.*", "workers"));
    client.flush(TIMEOUT);
    IntStream.range(0, 100).forEach(job -> client.publish("javajobs.new", bytes(job)));
    for (Dispatcher worker : workers) {
      worker.drain(TIMEOUT).get();
    }
    show("drained queue group", handled.size(), Set.copyOf(handled).size());
  }

  private void jetStream() throws Exception {
    JetStreamManagement manager = client.jetStreamManagement();
    JetStream jetStream = client.jetStream();
    var stream = StreamConfiguration.builder().name("JAVAORDERS").subjects("javaorders.>").build();
    show(
        "stream",
        manager.addStream(stream).getConfiguration().getName(),
        manager.addStream(stream).getConfiguration().getSubjects());
    for (int i = 1; i <= 5; i++) {
      show(
          "published",
          jetStream
              .publish("javaorders.placed", new Headers().add("Nats-Msg-Id", "id" + i), bytes(i))
              .getSeqno());
    }
    var context = client.getStreamContext("JAVAORDERS");
    acknowledge(
        context.createOrUpdateConsumer(
            ConsumerConfiguration.builder()
                .durable("billing")
                .ackWait(Duration.ofSeconds(3))
                .build()));

    var ordered =
        new OrderedConsumerConfiguration()
            .deliverPolicy(DeliverPolicy.ByStartSequence)
            .startSequence(3);
    try (IterableConsumer messages = context.createOrderedConsumer(ordered).iterate()) {
      for (int i = 3; i <= 5; i++) {
        Message message = messages.nextMessage(TIMEOUT);
        show(
            "ordered",
            message.metaData().streamSequence(),
            message.metaData().pendingCount(),
            text(message));
      }
    }
    show(
        "state",
        context.getStreamInfo().getStreamState().getMsgCount(),
        context.getStreamInfo().getStreamState().getLastSequence());
    show(
        "duplicate",
        jetStream
            .publish("javaorders.placed", new Headers().add("Nats-Msg-Id", "id1"), null)
            .isDuplicate());
    show(
        "deleted",
        manager.deleteConsumer("JAVAORDERS", "billing"),
        errorOf(() -> manager.getConsumerInfo("JAVAORDERS", "billing")));
    show(
        "deleted",
        manager.deleteStream("JAVAORDERS"),
        errorOf(() -> manager.getStreamInfo("JAVAORDERS")));
  }

  private static void acknowledge(ConsumerContext consumer) throws Exception {
    List<Message> messages = new ArrayList<>();
    while (messages.size() < 5) {
      Message message = consumer.next(TIMEOUT);
      messages.add(message);
      show(
          "pulled",
          message.getSubject(),
          message.metaData().streamSequence(),
          message.metaData().pendingCount(),
          message.getHeaders().get("Nats-Msg-Id"));
    }
    messages.get(0).ackSync(TIMEOUT);
    messages.get(1).inProgress();
    messages.get(1).ack();
    messages.get(2).term();
    messages.get(3).nak();
    for (int i = 0; i < 2; i++) {
      Message again = consumer.next(TIMEOUT);
      show("again", again.metaData().streamSequence(), again.metaData().deliveredCount());
      again.ackSync(TIMEOUT);
    }
    show("empty", consumer.next(1_000), consumer.getConsumerInfo().getNumPending());
  }

  private static int errorOf(Callable<?> request) throws Exception {
    try {
      request.call();
      return 0;
    } catch (JetStreamApiException e) {
      return e.getApiErrorCode();
    }
  }
}
