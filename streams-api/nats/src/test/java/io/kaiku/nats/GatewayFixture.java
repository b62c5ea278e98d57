package io.kaiku.nats;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.TestNetwork;
import io.nats.client.Connection;
import io.nats.client.Dispatcher;
import io.nats.client.ErrorListener;
import io.nats.client.Message;
import io.nats.client.Nats;
import io.nats.client.Options;
import io.nats.client.Subscription;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;

/** A network with gateways, and the official Java client. */
abstract class GatewayFixture {
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  final TestNetwork network = new TestNetwork();

  /** The errors that any client has received. */
  final BlockingQueue<String> errors = new LinkedBlockingQueue<>();

  private final Deque<AutoCloseable> opened = new ArrayDeque<>();

  @AfterEach
  void closeAll() throws Exception {
    for (AutoCloseable resource : opened) {
      resource.close();
    }
    network.close();
  }

  final <T extends AutoCloseable> T closing(T resource) {
    opened.addFirst(resource);
    return resource;
  }

  final NatsGateway gateway(String name) {
    return gateway(name, builder -> builder);
  }

  final NatsGateway gateway(String name, UnaryOperator<NatsGatewayBuilder> options) {
    return closing(options.apply(NatsGateway.builder(network.bus(name)).listen("0")).start());
  }

  final Connection connect(NatsGateway gateway) throws Exception {
    return connect(gateway, builder -> builder);
  }

  final Connection connect(NatsGateway gateway, UnaryOperator<Options.Builder> options)
      throws Exception {
    Options.Builder builder =
        Options.builder()
            .server(gateway.urls().getFirst().toString())
            .connectionTimeout(TIMEOUT)
            .noReconnect()
            .errorListener(
                new ErrorListener() {
                  @Override
                  public void errorOccurred(Connection connection, String error) {
                    errors.add(error);
                  }
                });
    return closing(Nats.connect(options.apply(builder).build()));
  }

  final String nextError() throws InterruptedException {
    return errors.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  final EventTopic<String> topic(String bus, String name) {
    return network.bus(bus).topic(name, Codec.utf8());
  }

  static Subscription subscribe(Connection client, String pattern) throws Exception {
    Subscription subscription = client.subscribe(pattern);
    client.flush(TIMEOUT);
    return subscription;
  }

  /** Answers the requests on a subject. */
  static Dispatcher respond(Connection client, String subject, UnaryOperator<String> answer)
      throws Exception {
    Dispatcher dispatcher =
        client.createDispatcher(
            request -> client.publish(request.getReplyTo(), bytes(answer.apply(text(request)))));
    dispatcher.subscribe(subject);
    client.flush(TIMEOUT);
    return dispatcher;
  }

  static Message request(Connection client, String subject, String text) {
    return Wait.value(client.requestWithTimeout(subject, bytes(text), TIMEOUT));
  }

  static byte[] bytes(Object text) {
    return text.toString().getBytes(UTF_8);
  }

  static String text(Message message) {
    return new String(message.getData(), UTF_8);
  }

  static List<String> numbers(int count) {
    return IntStream.rangeClosed(1, count).mapToObj(Integer::toString).toList();
  }
}
