package io.kaiku.lab.bench.rival;

import io.nats.client.Connection;
import io.nats.client.Nats;
import io.nats.client.Options;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;

/** Opens the NATS connections of all benchmarks with the same options. */
public final class NatsConnections {
  private static final int UNLIMITED = 0;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private NatsConnections() {}

  /**
   * Connects over TLS, without subject validation and without a limit on the outgoing queue or on
   * concurrent flushes.
   */
  public static Connection open(String url, TlsCredentials credentials)
      throws IOException, GeneralSecurityException, InterruptedException {
    return Nats.connect(
        Options.builder()
            .server(url)
            .sslContext(credentials.clientContext())
            .connectionTimeout(TIMEOUT)
            .noReconnect()
            .subjectValidationType(Options.SubjectValidationType.None)
            .maxPingsOut(UNLIMITED)
            .maxMessagesInOutgoingQueue(UNLIMITED)
            .build());
  }
}
