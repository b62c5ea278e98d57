package io.kaiku.nats;

import io.kaiku.nats.server.Gateway;
import io.kaiku.nats.transport.Sockets;
import io.kaiku.streams.bus.EventBus;
import java.net.URI;
import java.util.List;
import java.util.Objects;

/**
 * Serves the NATS client protocol for an event bus, so that services in any language and web pages
 * can use it with the clients that they already have. It holds no durable state. Thread-safe.
 *
 * <pre>{@code
 * try (NatsGateway gateway = NatsGateway.builder(bus).listen("127.0.0.1:4222").start()) {
 *   System.out.println(gateway.urls());
 * }
 * }</pre>
 *
 * <p>The subject {@code orders.eu.placed} is the subject {@code eu.placed} of the topic {@code
 * orders}. A stream is an ordered topic, and a durable consumer a named subscription.
 */
public final class NatsGateway implements AutoCloseable {
  private final Sockets sockets;
  private final Gateway gateway;
  private final List<URI> urls;
  private boolean isClosed;

  NatsGateway(Sockets sockets, Gateway gateway, List<URI> urls) {
    this.sockets = sockets;
    this.gateway = gateway;
    this.urls = urls;
  }

  /** Returns a builder for a gateway to a running bus. */
  public static NatsGatewayBuilder builder(EventBus bus) {
    return new NatsGatewayBuilder(Objects.requireNonNull(bus, "bus"));
  }

  /** Returns the addresses on which it listens, first that of TCP and then that of WebSocket. */
  public List<URI> urls() {
    return urls;
  }

  /**
   * Waits up to two seconds for the publishes and acknowledgements that are under way, and then
   * closes all connections. Call it before the bus stops, which otherwise closes the gateway
   * without that wait. It blocks. Idempotent.
   */
  @Override
  public synchronized void close() {
    if (!isClosed) {
      isClosed = true;
      sockets.stopListening();
      gateway.close();
      sockets.close();
    }
  }
}
