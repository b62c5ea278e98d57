package io.kaiku.spring;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.JdbcOutbox;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.OutboxRelay;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ContentTypeDecoder;
import io.kaiku.streams.internal.spi.KryoLayout;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.SmartLifecycle;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.util.ConcurrentLruCache;

/**
 * Writes events to the outboxes of some topics, and runs their outbox publishers. The outboxes are
 * opened once all beans exist, which is after the database migrations and before the listeners
 * start. The outbox publishers stop after the listeners and Spring's executors, which may add
 * events.
 */
final class TransactionalOutbox implements KaikuOutbox, SmartInitializingSingleton, SmartLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(KaikuOutbox.class);
  private static final String PROPERTY = "kaiku.bus.durable.outbox";

  /** It is below the phase of the executors, and above that in which a pool can be suspended. */
  private static final int PHASE = 1;

  private final List<String> topics;
  private final BeanFactory beans;
  private final EventBus bus;
  private final ConcurrentLruCache<Class<?>, Codec<Object>> codecs;
  private final Map<String, Opened> outboxes = new ConcurrentHashMap<>();
  private final List<OutboxRelay> relays = new ArrayList<>();

  /** The application's database. */
  private record Database(DataSource source, TransactionTracker transactions) {}

  /** An outbox takes encoded events, because one topic can have events of several types. */
  private record Opened(Database database, JdbcOutbox<Bytes> outbox) {}

  TransactionalOutbox(
      List<String> topics, BeanFactory beans, EventBus bus, PayloadCodecs resolver) {
    this.topics = List.copyOf(topics);
    this.beans = beans;
    this.bus = bus;
    this.codecs = new ConcurrentLruCache<>(KaikuTemplate.MAX_CACHED, resolver::of);
  }

  @Override
  public void afterSingletonsInstantiated() {
    if (topics.isEmpty()) {
      return;
    }
    DataSource source = TransactionalDataSource.requireDataSource(beans, PROPERTY);
    try {
      Database database = inspect(source);
      for (String topic : topics) {
        outboxes.put(
            topic,
            new Opened(
                database, JdbcOutbox.open(source, bus.topic(topic, Codec.bytes()).durable())));
      }
    } catch (SQLException e) {
      throw new KaikuException.Misconfigured(
          PROPERTY,
          "the outbox cannot be opened: " + e.getMessage(),
          "check the application's DataSource",
          e);
    }
  }

  /** Warns unless the outbox publishers leave a connection to the application. */
  private Database inspect(DataSource source) throws SQLException {
    try (Connection first = source.getConnection()) {
      // A lazy proxy takes no connection until it is used.
      first.getMetaData();
      try (Connection second = source.getConnection()) {
        second.getMetaData();
      } catch (SQLException e) {
        LOG.warn(
            "the DataSource does not provide two connections at a time ({}); the outbox keeps one,"
                + " so enlarge the pool if this application runs transactions",
            e.getMessage());
      }
      return new Database(source, TransactionTracker.observe(source, beans));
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
    requireTransaction(opened.database, topic);
    Codec<Object> codec = codecs.get(event.getClass());
    Bytes payload = codec.encode(event);
    Meta typed = withTypeOf(codec, payload, meta);
    ConnectionCallback<String> add = connection -> opened.outbox.add(connection, payload, typed);
    return Objects.requireNonNull(new JdbcTemplate(opened.database.source).execute(add));
  }

  private static Meta withTypeOf(Codec<?> codec, Bytes payload, Meta meta) {
    Meta typed =
        meta.headers().containsKey(ContentTypes.HEADER)
            ? meta
            : meta.header(ContentTypes.HEADER, codec.contentType());
    for (var header : KryoLayout.of(codec).headers().entrySet()) {
      typed = typed.header(header.getKey(), header.getValue());
    }
    return codec instanceof ContentTypeDecoder<?> decoder
        ? typed.headers(decoder.headersFor(payload, typed.headers()))
        : typed;
  }

  /** Fails unless the event would be committed with the application's changes. */
  private static void requireTransaction(Database database, String topic) {
    switch (database.transactions.current()) {
      case ACTIVE -> {}
      case NONE ->
          throw refusal(
              topic,
              "outside a transaction of the DataSource",
              "call the outbox from a @Transactional method that uses the primary DataSource");
      case ENDED ->
          throw refusal(
              topic,
              "after its transaction has ended",
              "add it before the commit, or in a REQUIRES_NEW transaction");
      case UNKNOWN ->
          throw refusal(
              topic,
              "in a transaction whose commit the outbox cannot observe",
              "use a JDBC or JPA transaction manager that is a bean");
    }
  }

  private static KaikuException refusal(String topic, String when, String remedy) {
    return new KaikuException.Misconfigured(
        "KaikuOutbox", "an event of topic " + topic + " is added " + when, remedy);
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
    return PHASE;
  }
}
