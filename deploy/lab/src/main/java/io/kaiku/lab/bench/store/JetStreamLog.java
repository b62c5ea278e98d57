package io.kaiku.lab.bench.store;

import io.kaiku.lab.bench.rival.NatsConnections;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.nats.client.Connection;
import io.nats.client.ConsumeOptions;
import io.nats.client.ConsumerContext;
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
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import org.eclipse.jetty.server.Handler;
import org.jspecify.annotations.Nullable;

/** JetStream streams in files. The client connects to the leader of each, which saves a hop. */
final class JetStreamLog implements LogClient {
  private static final int PULL_EVENTS = 8_192;

  /** An acknowledgement covers all earlier events. */
  private static final int ACK_INTERVAL = 1_024;

  private static final int MAX_CREATE_ATTEMPTS = 60;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final JetStreamOptions OPTIONS =
      JetStreamOptions.builder().requestTimeout(TIMEOUT).build();

  private final Setup setup;
  private final TopicSet topics;
  private final List<String> names;
  private final List<Connection> servers = new ArrayList<>();
  private final List<Connection> leaders = new ArrayList<>();
  private long batches;

  /** Connects to all servers. The name of each is its index. */
  JetStreamLog(Setup setup, TopicSet topics, List<String> urls, TlsCredentials credentials)
      throws IOException, GeneralSecurityException, InterruptedException {
    this.setup = setup;
    this.topics = topics;
    this.names = topics.names();
    for (String url : urls) {
      servers.add(NatsConnections.open(url, credentials));
    }
  }

  @Override
  public void createTopics() throws IOException, JetStreamApiException {
    for (String name : names) {
      leaders.add(createStream(name));
    }
  }

  private Connection createStream(String name) throws IOException, JetStreamApiException {
    var config =
        StreamConfiguration.builder()
            .name(name)
            .subjects(name)
            .storageType(StorageType.File)
            .replicas(setup.copies())
            .duplicateWindow(Duration.ofSeconds(topics.deduplicationS()))
            .allowAtomicPublish(setup.syncs())
            .build();
    return createStream(config);
  }

  /** Creates a stream unless it exists, and returns the connection to its leader. */
  Connection createStream(StreamConfiguration config) throws IOException, JetStreamApiException {
    for (int attempt = 1; ; attempt++) {
      try {
        return leaderOf(
            servers.getFirst().jetStreamManagement().addStream(config).getClusterInfo());
      } catch (IOException | JetStreamApiException e) {
        if (attempt == MAX_CREATE_ATTEMPTS) {
          throw e;
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(500)); // The cluster elects a leader.
      }
    }
  }

  @Override
  public KeyValues tables() {
    return new NatsBuckets(this, setup);
  }

  private Connection leaderOf(@Nullable ClusterInfo cluster) {
    String leader = cluster == null ? null : cluster.getLeader();
    return servers.get(leader == null ? 0 : Integer.parseInt(leader));
  }

  /** If the server syncs, the events form an atomic batch, so that they share a sync. */
  @Override
  public CompletionStage<?> publish(int topic, List<byte[]> payloads) {
    return publish(leaders.get(topic), index -> names.get(topic), payloads);
  }

  CompletionStage<?> publish(
      Connection connection, IntFunction<String> subjects, List<byte[]> payloads) {
    int last = payloads.size() - 1;
    batches++;
    for (int i = 0; i < last; i++) {
      connection.publish(subjects.apply(i), headersOf(payloads, i), payloads.get(i));
    }
    // JetStream.publishAsync would give up after five seconds.
    return connection
        .requestWithTimeout(
            subjects.apply(last), headersOf(payloads, last), payloads.getLast(), TIMEOUT)
        .thenCompose(JetStreamLog::parseAck);
  }

  private static CompletionStage<PublishAck> parseAck(Message response) {
    try {
      return CompletableFuture.completedFuture(new PublishAck(response));
    } catch (IOException | JetStreamApiException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private @Nullable Headers headersOf(List<byte[]> payloads, int index) {
    boolean isBatch = setup.syncs() && payloads.size() > 1;
    if (!isBatch && !topics.hasIds()) {
      return null;
    }
    var headers = new Headers();
    if (topics.hasIds()) {
      headers.put("Nats-Msg-Id", TopicSet.idOf(payloads.get(index)));
    }
    if (isBatch) {
      headers.put("Nats-Batch-Id", Long.toString(batches));
      headers.put("Nats-Batch-Sequence", Integer.toString(index + 1));
      if (index == payloads.size() - 1) {
        headers.put("Nats-Batch-Commit", "1");
      }
    }
    return headers;
  }

  /** All consumers exist before the first one reads, so that their elections are not timed. */
  @Override
  public void subscribe(String name, Handler handler) throws IOException, JetStreamApiException {
    var config =
        ConsumerConfiguration.builder()
            .durable(name)
            .ackPolicy(AckPolicy.All)
            .maxAckPending(4L * PULL_EVENTS)
            .ackWait(Duration.ofHours(1))
            .build();
    var management = servers.getFirst().jetStreamManagement(OPTIONS);
    List<ConsumerContext> consumers = new ArrayList<>();
    for (String stream : names) {
      Connection leader = leaderOf(management.addOrUpdateConsumer(stream, config).getClusterInfo());
      consumers.add(leader.getConsumerContext(stream, name, OPTIONS));
    }
    for (int topic = 0; topic < consumers.size(); topic++) {
      consume(topic, consumers.get(topic), handler);
    }
  }

  private void consume(int topic, ConsumerContext consumer, Handler handler)
      throws IOException, JetStreamApiException {
    // The pulls of all streams must fit into the heap together.
    int pull = Math.min(PULL_EVENTS, 4 * PULL_EVENTS / names.size());
    var handled = new AtomicLong();
    var unused =
        consumer.consume(
            ConsumeOptions.builder().batchSize(pull).build(),
            message -> {
              handler.on(topic, message.getData(), 0, message.getData().length);
              if (handled.incrementAndGet() % ACK_INTERVAL == 0) {
                message.ack();
              }
            });
  }
}
