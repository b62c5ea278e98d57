package io.kaiku.lab.bench.bus;

import io.nats.client.Connection;
import io.nats.client.Dispatcher;
import java.io.IOException;
import java.security.GeneralSecurityException;
import org.eclipse.jetty.server.Handler;

/** A core NATS connection over TLS. Its queues are limited only by the credit window. */
final class NatsClient implements BusClient {
  private static final int UNLIMITED = 0;

  private final String url;
  private final Connection connection;

  NatsClient(String url, TlsCredentials credentials)
      throws IOException, GeneralSecurityException, InterruptedException {
    this.url = url;
    this.connection = NatsConnections.open(url, credentials);
  }

  @Override
  public String address() {
    return url;
  }

  @Override
  public void publish(byte[] payload) {
    connection.publish(TOPIC, payload);
  }

  @Override
  public void subscribe(Handler handler) {
    Dispatcher dispatcher =
        connection.createDispatcher(
            message -> handler.on(message.getData(), 0, message.getData().length));
    dispatcher.setPendingLimits(UNLIMITED, UNLIMITED);
    dispatcher.subscribe(TOPIC);
  }

  @Override
  public void close() throws InterruptedException {
    connection.close();
  }
}
