package io.kaiku.lab.bench.rpc;

import io.kaiku.lab.bench.rival.NatsConnections;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.nats.client.Connection;
import io.nats.client.Message;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;

/** Request/reply through a NATS server, over TLS. */
final class NatsEcho implements EchoService {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final Duration RETRY_INTERVAL = Duration.ofMillis(100);

  private final String url;
  private final Connection connection;

  NatsEcho(String url, TlsCredentials credentials)
      throws IOException, GeneralSecurityException, InterruptedException {
    this.url = url;
    this.connection = NatsConnections.open(url, credentials);
  }

  @Override
  public String serve() throws IOException {
    connection
        .createDispatcher(request -> connection.publish(request.getReplyTo(), request.getData()))
        .subscribe(NAME);
    try {
      connection.flush(TIMEOUT);
    } catch (TimeoutException | InterruptedException e) {
      throw new IOException("the NATS server has not confirmed the subscription", e);
    }
    return url;
  }

  @Override
  public Function<byte[], CompletionStage<byte[]>> connect(String address) {
    // The subscription may not have reached the gateway of this site yet.
    while (connection.request(NAME, new byte[0]).handle((reply, failure) -> reply == null).join()) {
      LockSupport.parkNanos(RETRY_INTERVAL.toNanos());
    }
    return request -> connection.request(NAME, request).thenApply(Message::getData);
  }
}
