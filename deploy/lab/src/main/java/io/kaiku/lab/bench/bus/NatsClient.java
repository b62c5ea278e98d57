package io.kaiku.lab.bench.bus;

import io.kaiku.lab.bench.rival.NatsConnections;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.nats.client.Connection;
import io.nats.client.Dispatcher;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeoutException;
import org.eclipse.jetty.server.Handler;

/** A core NATS connection over TLS. Its queues are limited only by the credit window. */
final class NatsClient implements BusClient {
  private static final int UNLIMITED = 0;
  private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(30);

  private final String url;
  private final List<String> subjects;
  private final Connection connection;

  NatsClient(String url, TlsCredentials credentials, List<String> subjects)
      throws IOException, GeneralSecurityException, InterruptedException {
    this.url = url;
    this.subjects = subjects;
    this.connection = NatsConnections.open(url, credentials);
  }

  @Override
  public String address() {
    return url;
  }

  @Override
  public void publish(int topic, byte[] payload) {
    connection.publish(subjects.get(topic), payload);
  }

  @Override
  public void publishAndWait(int topic, byte[] payload) {
    publish(topic, payload);
    try {
      connection.flush(FLUSH_TIMEOUT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    } catch (TimeoutException e) {
      throw new IllegalStateException("the NATS server does not respond", e);
    }
  }

  @Override
  public void subscribe(Handler handler) {
    Dispatcher dispatcher =
        connection.createDispatcher(
            message -> handler.on(message.getData(), 0, message.getData().length));
    dispatcher.setPendingLimits(UNLIMITED, UNLIMITED);
    subjects.forEach(dispatcher::subscribe);
  }

  @Override
  public void close() throws InterruptedException {
    connection.close();
  }
}
