package io.kaiku.spring;

import io.kaiku.json.SealedTypes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Published;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.RequestTopic;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.support.DefaultLifecycleProcessor;
import org.springframework.core.ParameterizedTypeReference;
import org.springframework.core.SpringProperties;
import org.springframework.util.ConcurrentLruCache;

/**
 * Publishes events and sends requests with the codecs of the {@link CodecResolver}, and creates RPC
 * clients. All of them carry the current trace context. Thread-safe. For anything else, inject the
 * {@link EventBus}.
 */
public class KaikuTemplate {
  static final int MAX_CACHED = 1_024;
  private static final Logger LOG = LoggerFactory.getLogger(KaikuTemplate.class);
  private static final Duration VIEW_TIMEOUT = Duration.ofMinutes(2);

  private final EventBus bus;
  private final PayloadCodecs codecs;
  private final ConcurrentLruCache<Destination, EventTopic<Object>> topics;
  private final ConcurrentLruCache<Destination, EventTopic<Object>> liveTopics;
  private final ConcurrentLruCache<Destination, DurableTopic<Object>> durableTopics;
  private final ConcurrentLruCache<Destination, Table<Object>> tables;
  private final ConcurrentLruCache<Destination, RequestTopic<Object, Object>> subjects;

  private record Destination(String name, Class<?> sent, Type received) {}

  KaikuTemplate(EventBus bus, PayloadCodecs codecs) {
    this.bus = bus;
    this.codecs = codecs;
    this.topics = new ConcurrentLruCache<>(MAX_CACHED, this::topicOf);
    this.liveTopics = new ConcurrentLruCache<>(MAX_CACHED, key -> topics.get(key).live());
    this.durableTopics = new ConcurrentLruCache<>(MAX_CACHED, key -> topics.get(key).durable());
    this.tables =
        new ConcurrentLruCache<>(MAX_CACHED, key -> bus.table(key.name, codecs.of(key.sent)));
    this.subjects =
        new ConcurrentLruCache<>(
            MAX_CACHED,
            key ->
                bus.requests(
                    key.name,
                    codecs.selfDescribing(key.sent),
                    codecs.selfDescribing(key.received)));
  }

  private EventTopic<Object> topicOf(Destination destination) {
    EventTopic<Object> topic = bus.topic(destination.name, codecs.of(destination.sent));
    return topic.isOrdered()
        ? topic
        : bus.topic(destination.name, codecs.selfDescribing(destination.sent));
  }

  /**
   * Publishes an event, and stores it if the topic is durable; see {@link
   * EventTopic#publish(Object)}.
   */
  public CompletionStage<Published> publish(String topic, Object event) {
    return publish(topic, event, Meta.none());
  }

  /** Publishes an event with a key, a subject or headers. */
  public CompletionStage<Published> publish(String topic, Object event, Meta meta) {
    return topics.get(new Destination(topic, event.getClass(), Void.class)).publish(event, meta);
  }

  /** Publishes an event only to the running subscribers, even if the topic is durable. */
  public CompletionStage<Published> publishLive(String topic, Object event, Meta meta) {
    return liveTopics
        .get(new Destination(topic, event.getClass(), Void.class))
        .publish(event, meta);
  }

  /**
   * Publishes an event to a durable topic. The stage completes once the keepers have stored it; see
   * {@link DurableTopic#publish(Object)}.
   */
  public CompletionStage<Stored> publishDurably(String topic, Object event) {
    return publishDurably(topic, event, Meta.none());
  }

  /** Publishes an event to a durable topic with a key, a subject or headers. */
  public CompletionStage<Stored> publishDurably(String topic, Object event, Meta meta) {
    return durableTopics
        .get(new Destination(topic, event.getClass(), Void.class))
        .publish(event, meta);
  }

  /**
   * Returns a durable topic with the application's codec. It has the {@linkplain
   * DurableTopic#status status} of the subscriptions, {@linkplain DurableTopic#skip skips} blocked
   * events, {@linkplain DurableTopic#retryDeadLetters retries} dead letters, and creates replays
   * and reactive consumers.
   *
   * @throws KaikuException.Misconfigured if the type is only one of a sealed hierarchy
   */
  @SuppressWarnings("unchecked") // The topic has the codec of that type.
  public <T> DurableTopic<T> durableTopic(String topic, Class<T> type) {
    requireRoot(topic, type);
    return (DurableTopic<T>) durableTopics.get(new Destination(topic, type, Void.class));
  }

  /**
   * Returns a table with the application's codec. A {@link TopicDefinition#table} bean declares it
   * when the application starts.
   */
  @SuppressWarnings("unchecked") // The table has the codec of that type.
  public <T> Table<T> table(String name, Class<T> type) {
    requireRoot(name, type);
    return (Table<T>) tables.get(new Destination(name, type, Void.class));
  }

  /** Returns the timers of a table, with the application's codec. */
  public <T> Timers<T> timers(String table, Class<T> type) {
    requireRoot(table, type);
    @SuppressWarnings("unchecked") // They have the codec of that type.
    var timers = (Timers<T>) bus.timers(table, codecs.of(type));
    return timers;
  }

  /**
   * Declares a table, and blocks until a view of it is loaded. Make the view a bean, so that the
   * application serves nothing before that. It waits for unreachable keepers for two minutes.
   *
   * <p>A training run with {@code spring.context.exit=onRefresh}, as in the build of an image, has
   * no keepers. It gets a closed view.
   */
  public <T> TableView<T> view(TopicDefinition table, Class<T> type) {
    if (DefaultLifecycleProcessor.ON_REFRESH_VALUE.equalsIgnoreCase(
        SpringProperties.getProperty(DefaultLifecycleProcessor.EXIT_PROPERTY_NAME))) {
      return table(table.name(), type).closedView();
    }
    long deadlineNanos = System.nanoTime() + VIEW_TIMEOUT.toNanos();
    while (true) {
      try {
        var unused = ApiStages.join(bus.catalogue().declare(table));
        return ApiStages.join(table(table.name(), type).view());
      } catch (DurableException e) {
        if (e instanceof DurableException.Refused
            || System.nanoTime() - deadlineNanos > 0
            || Thread.currentThread().isInterrupted()) {
          throw e;
        }
        LOG.warn("the view of {} waits for its keepers: {}", table.name(), Causes.describe(e));
        LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
      }
    }
  }

  private static void requireRoot(String topic, Class<?> type) {
    Class<?> root = SealedTypes.rootOf(type);
    if (root != type) {
      throw new KaikuException.Misconfigured(
          "type",
          "the topic " + topic + " can have other subtypes than " + type.getSimpleName(),
          "pass " + root.getSimpleName() + ".class");
    }
  }

  /** Sends a request to one responder; see {@link RequestTopic#request(Object)}. */
  public <R> CompletionStage<R> request(String subject, Object request, Class<R> responseType) {
    return request(subject, request, responseType, CallOptions.defaults());
  }

  /** Sends a request with a timeout, headers or other options. */
  public <R> CompletionStage<R> request(
      String subject, Object request, Class<R> responseType, CallOptions options) {
    return send(subject, request, responseType, options);
  }

  /** Sends a request whose response has a generic type, such as {@code List<Order>}. */
  public <R> CompletionStage<R> request(
      String subject,
      Object request,
      ParameterizedTypeReference<R> responseType,
      CallOptions options) {
    return send(subject, request, responseType.getType(), options);
  }

  @SuppressWarnings("unchecked") // The codec of the response type has decoded it.
  private <R> CompletionStage<R> send(
      String subject, Object request, Type responseType, CallOptions options) {
    RequestTopic<Object, Object> target =
        subjects.get(new Destination(subject, request.getClass(), responseType));
    return (CompletionStage<R>) target.request(request, options);
  }

  /**
   * Returns a client of an RPC interface. It is thread-safe, so declare it as a bean. It uses the
   * codecs of RPC with the JSON mapper of events, not those of the {@link CodecResolver}.
   *
   * @see io.kaiku.streams.rpc.ServiceDefinition
   */
  public <S> S client(Class<S> type) {
    return client(type, CallOptions.defaults());
  }

  /** Returns a client with a timeout, headers or other options. */
  public <S> S client(Class<S> type, CallOptions options) {
    return bus.rpc().service(type, codecs.serviceRules()).client(options);
  }

  /**
   * Returns the client of each key of a {@link KaikuEntityFactory}. Declare the function as a bean.
   */
  public <S> Function<String, S> clientByKey(Class<S> type) {
    return bus.rpc().service(type, codecs.serviceRules()).clientByKey();
  }
}
