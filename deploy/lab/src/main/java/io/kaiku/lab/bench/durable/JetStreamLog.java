package io.kaiku.lab.bench.durable;

import io.kaiku.lab.bench.bus.NatsConnections;
import io.kaiku.lab.bench.bus.TlsCredentials;
import io.nats.client.Connection;
import io.nats.client.ConsumeOptions;
import io.nats.client.JetStreamApiException;
import io.nats.client.JetStreamOptions;
import io.nats.client.Message;
import io.nats.client.api.AckPolicy;
import io.nats.client.api.ClusterInfo;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.PublishAck;
import io.nats.client.api.StorageType;
import io.nats.client.api.StreamConfiguration;
import io.nats.client.impl.Headers;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.eclipse.jetty.server.Handler;
import org.jspecify.annotations.Nullable;

/** A JetStream stream in files. The client connects to the leader, which saves a hop. */
final class JetStreamLog implements LogClient {
  private static final int PULL_EVENTS = 8_192;

  /** An acknowledgement covers all earlier events. */
  private static final int ACK_INTERVAL = 1_024;

  private static final int MAX_CREATE_ATTEMPTS = 60;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final JetStreamOptions OPTIONS =
      JetStreamOptions.builder().requestTimeout(TIMEOUT).build();

  private final Setup setup;
  private final List<String> urls;
  private final TlsCredentials credentials;
  private Connection connection;
  private long batches;

  /** Connects to the first server. The name of each server is its index. */
  JetStreamLog(Setup setup, List<String> urls, TlsCredentials credentials)
      throws IOException, GeneralSecurityException, InterruptedException {
    this.setup = setup;
    this.urls = urls;
    this.credentials = credentials;
    this.connection = NatsConnections.open(urls.getFirst(), credentials);
  }

  @Override
  public void createTopic() throws Exception {
    var config =
        StreamConfiguration.builder()
            .name(TOPIC)
            .subjects(TOPIC)
            .storageType(StorageType.File)
            .replicas(setup.copies())
            .allowAtomicPublish(setup.syncs())
            .build();
    for (int attempt = 1; ; attempt++) {
      try {
        moveTo(connection.jetStreamManagement().addStream(config).getClusterInfo());
        return;
      } catch (IOException | JetStreamApiException e) {
        if (attempt == MAX_CREATE_ATTEMPTS) {
          throw e;
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(500)); // The cluster elects a leader.
      }
    }
  }

  private void moveTo(@Nullable ClusterInfo cluster)
      throws IOException, GeneralSecurityException, InterruptedException {
    String leader = cluster == null ? null : cluster.getLeader();
    if (leader != null) {
      connection.close();
      connection = NatsConnections.open(urls.get(Integer.parseInt(leader)), credentials);
    }
  }

  /** If the server syncs, the events form an atomic batch, so that they share a sync. */
  @Override
  public CompletionStage<?> publish(List<byte[]> payloads) {
    boolean isBatch = setup.syncs() && payloads.size() > 1;
    batches++;
    for (int i = 1; i < payloads.size(); i++) {
      connection.publish(TOPIC, isBatch ? batchHeaders(i) : null, payloads.get(i - 1));
    }
    Headers commit = isBatch ? batchHeaders(payloads.size()).put("Nats-Batch-Commit", "1") : null;
    // JetStream.publishAsync would give up after five seconds.
    return connection
        .requestWithTimeout(TOPIC, commit, payloads.getLast(), TIMEOUT)
        .thenCompose(JetStreamLog::parseAck);
  }

  private static CompletionStage<PublishAck> parseAck(Message response) {
    try {
      return CompletableFuture.completedFuture(new PublishAck(response));
    } catch (IOException | JetStreamApiException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private Headers batchHeaders(int sequence) {
    return new Headers()
        .put("Nats-Batch-Id", Long.toString(batches))
        .put("Nats-Batch-Sequence", Integer.toString(sequence));
  }

  @Override
  public void subscribe(String name, Handler handler) throws Exception {
    var config =
        ConsumerConfiguration.builder()
            .durable(name)
            .ackPolicy(AckPolicy.All)
            .maxAckPending(4L * PULL_EVENTS)
            .ackWait(Duration.ofHours(1))
            .build();
    moveTo(
        connection
            .jetStreamManagement(OPTIONS)
            .addOrUpdateConsumer(TOPIC, config)
            .getClusterInfo());
    var handled = new AtomicLong();
    var unused =
        connection
            .getConsumerContext(TOPIC, name, OPTIONS)
            .consume(
                ConsumeOptions.builder().batchSize(PULL_EVENTS).build(),
                message -> {
                  handler.on(message.getData(), 0, message.getData().length);
                  if (handled.incrementAndGet() % ACK_INTERVAL == 0) {
                    message.ack();
                  }
                });
  }
}
