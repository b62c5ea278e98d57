package io.kaiku.spring;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.JdbcOutbox;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.OutboxRelay;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.ContentTypes;
import io.micrometer.observation.transport.Kind;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.SmartLifecycle;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ConcurrentLruCache;

/**
 * Writes events to the outboxes of some topics, and runs their relays. The outboxes are opened once
 * all beans exist, which is after the database migrations and before the listeners start. The
 * relays stop before the bus does.
 */
final class TransactionalOutbox implements KaikuOutbox, SmartInitializingSingleton, SmartLifecycle {
  private static final String PROPERTY = "kaiku.bus.durable.outbox";

  private final List<String> topics;
  private final BeanFactory beans;
  private final EventBus bus;
  private final Observations observations;
  private final ConcurrentLruCache<Class<?>, Codec<Object>> codecs;
  private final Map<String, Opened> outboxes = new ConcurrentHashMap<>();
  private final List<OutboxRelay> relays = new ArrayList<>();

  /** An outbox takes encoded events, because one topic can have events of several types. */
  private record Opened(DataSource source, JdbcOutbox<Bytes> outbox) {}

  TransactionalOutbox(
      List<String> topics,
      BeanFactory beans,
      EventBus bus,
      PayloadCodecs resolver,
      Observations observations) {
    this.topics = List.copyOf(topics);
    this.beans = beans;
    this.bus = bus;
    this.observations = observations;
    this.codecs =
        new ConcurrentLruCache<>(
            KaikuTemplate.MAX_CACHED, resolver::of);
  }

  @Override
  public void afterSingletonsInstantiated() {
    for (String topic : topics) {
      DataSource source = TransactionalDataSource.requireBean(beans, DataSource.class, PROPERTY);
      try {
        outboxes.put(
            topic,
            new Opened(source, JdbcOutbox.open(source, bus.topic(topic, Codec.bytes()).durable())));
      } catch (SQLException e) {
        throw new KaikuException.Misconfigured(
            PROPERTY,
            "the outbox of topic " + topic + " cannot be opened: " + e.getMessage(),
            "check the application's DataSource",
            e);
      }
    }
  }

  @Override
  public String add(String topic, Object event, Meta meta) {
    Opened opened = outboxes.get(topic);
    if (opened == null) {
      throw new KaikuException.Misconfigured(
          PROPERTY,
          "the topic " + topic + " has no open outbox",
          "list it in this property, and add no event before all beans are created");
    }
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()
        || !TransactionSynchronizationManager.hasResource(opened.source)) {
      throw new KaikuException.Misconfigured(
          "KaikuOutbox",
          "an event of topic " + topic + " is added outside a transaction of the DataSource",
          "call the outbox from a @Transactional method");
    }
    Codec<Object> codec = codecs.get(event.getClass());
    Bytes payload = codec.encode(event);
    Meta typed =
        meta.headers().containsKey(ContentTypes.HEADER)
            ? meta
            : meta.header(ContentTypes.HEADER, codec.contentType());
    CompletionStage<String> added =
        observations.send(
            "publish",
            Kind.PRODUCER,
            topic,
            trace ->
                CompletableFuture.completedStage(
                    new JdbcTemplate(opened.source)
                        .execute(
                            (ConnectionCallback<String>)
                                connection ->
                                    opened.outbox.add(connection, payload, typed.headers(trace)))));
    return added.toCompletableFuture().join();
  }

  @Override
  public synchronized void start() {
    outboxes.values().forEach(opened -> relays.add(opened.outbox.startRelay()));
  }

  @Override
  public synchronized void stop() {
    relays.stream()
        .map(OutboxRelay::stop)
        .toList()
        .forEach(stopped -> stopped.toCompletableFuture().join());
    relays.clear();
  }

  @Override
  public synchronized boolean isRunning() {
    return !relays.isEmpty();
  }

  @Override
  public int getPhase() {
    return KaikuLifecycle.PHASE + 1;
  }
}
