package io.kaiku.spring;

import io.kaiku.node.config.TimeParser;
import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.topic.Subscription;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/** Starts the consumers, responders and services that annotations describe. */
final class ListenerStarter {
  /** A chain of causes can have a cycle. */
  private static final int MAX_CAUSES = 32;

  private final Map<String, String> roles = new HashMap<>();
  private final EventBus bus;
  private final PayloadCodecs codecs;
  private final ApplicationContext context;
  private final DurableConsumers consumers;
  private final AttributeResolver attributes;

  ListenerStarter(
      EventBus bus,
      PayloadCodecs codecs,
      ConfigurableApplicationContext context,
      DurableConsumers consumers) {
    this.bus = bus;
    this.codecs = codecs;
    this.context = context;
    this.consumers = consumers;
    this.attributes = new AttributeResolver(context);
  }

  List<Subscription> startLive(Annotated<KaikuListener> listener) {
    return attributes.all("topic", listener.annotation().topic()).stream()
        .map(name -> startLive(listener, name))
        .toList();
  }

  private Subscription startLive(Annotated<KaikuListener> listener, String name) {
    KaikuListener options = listener.annotation();
    var signature = ListenerSignature.ofLive(listener);
    ConsumerBuilder<Object> consumer =
        topicOf(signature, name)
            .consumer()
            .concurrency(options.concurrency())
            .retry(options.attempts(), durationOf("backoff", options.backoff()))
            .giveUpOn(causedByAny(options.giveUpOn()));
    attributes.all("subjects", options.subjects()).forEach(consumer::subject);
    if (!attributes.one("timeout", options.timeout()).isEmpty()) {
      consumer.timeout(durationOf("timeout", options.timeout()));
    }
    String group = attributes.one("group", options.group());
    if (!group.isEmpty()) {
      consumer.group(group);
    }
    var handler = new ListenerAdapter<>(listener, signature);
    return signature.isBatch()
        ? consumer.startBatch(signature.maxBatch(), handler)
        : consumer.start(handler);
  }

  void startDurable(Annotated<KaikuDurableListener> listener) {
    attributes
        .all("topic", listener.annotation().topic())
        .forEach(name -> startDurable(listener, name));
  }

  private void startDurable(Annotated<KaikuDurableListener> listener, String name) {
    KaikuDurableListener options = listener.annotation();
    var signature = ListenerSignature.ofDurable(listener);
    DurableTopic<Object> topic = topicOf(signature, name).durable();
    String subscription = attributes.one("subscription", options.subscription());
    requireOneType(listener, signature, "the subscription " + subscription + " of topic " + name);
    DurableConsumerBuilder<Object> consumer =
        topic
            .consumer(subscription)
            .from(attributes.one("start", options.start(), ListenerStarter::parseStart))
            .concurrency(options.concurrency())
            .retry(options.attempts(), durationOf("backoff", options.backoff()))
            .giveUpOn(causedByAny(options.giveUpOn()))
            .timeout(durationOf("timeout", options.timeout()));
    if (options.maxUnacknowledged() != 0) {
      consumer.maxUnacknowledged(options.maxUnacknowledged());
    } else if (listener.isAsync()) {
      // The executor would otherwise run more calls at a time than the concurrency.
      consumer.maxUnacknowledged(options.concurrency());
    }
    attributes.all("subjects", options.subjects()).forEach(consumer::subject);
    String origins = attributes.one("origins", options.origins());
    if (!origins.isEmpty()) {
      consumer.origins(Origins.parse(origins));
    }
    var handler = new ListenerAdapter<>(listener, signature);
    consumers.start(
        topic,
        subscription,
        () ->
            options.exactlyOnce()
                ? consumer.start(positions(), handler)
                : start(consumer, signature, handler));
  }

  void startDeadLetters(Annotated<KaikuDeadLetterListener> listener) {
    attributes
        .all("topic", listener.annotation().topic())
        .forEach(name -> startDeadLetters(listener, name));
  }

  private void startDeadLetters(Annotated<KaikuDeadLetterListener> listener, String name) {
    KaikuDeadLetterListener options = listener.annotation();
    DurableTopic<?> topic = bus.topic(name, Codec.bytes()).durable();
    String subscription = attributes.one("subscription", options.subscription());
    var signature = ListenerSignature.ofDeadLetters(listener);
    var handler = new ListenerAdapter<DeadLetter>(listener, signature);
    DurableConsumerBuilder<DeadLetter> consumer = topic.deadLetters(subscription);
    if (listener.isAsync()) {
      consumer.maxUnacknowledged(1);
    }
    consumers.start(topic.deadLetters(), subscription, () -> start(consumer, signature, handler));
  }

  private static <T> DurableConsumer start(
      DurableConsumerBuilder<T> consumer, ListenerSignature signature, ListenerAdapter<T> handler) {
    if (signature.isBatch()) {
      return consumer.startBatch(signature.maxBatch(), handler);
    }
    return signature.acknowledges()
        ? consumer.startAcknowledging(handler)
        : consumer.start(handler);
  }

  List<Registration> respond(Annotated<KaikuResponder> responder) {
    return attributes.all("subject", responder.annotation().value()).stream()
        .map(subject -> respond(responder, subject))
        .toList();
  }

  private Registration respond(Annotated<KaikuResponder> responder, String subject) {
    boolean wrapped = responder.takes(Request.class);
    Type type = responder.requestType();
    Class<?> wanted = ResolvableType.forType(type).toClass();
    return bus.requests(
            subject, codecs.selfDescribing(type), codecs.selfDescribing(responder.resultType()))
        .respond(
            request -> {
              if (!ClassUtils.isAssignableValue(wanted, request.value())) {
                throw new CallException(
                    CallException.Code.INVALID_ARGUMENT,
                    subject + " takes only " + wanted.getSimpleName());
              }
              return Objects.requireNonNull(
                  responder.invoke(wrapped ? request : request.value()),
                  "the responder returned null");
            });
  }

  <S> Registration serve(Class<S> type, Object bean) {
    return bus.rpc().service(type, codecs.serviceRules()).serve(type.cast(bean));
  }

  private EventTopic<Object> topicOf(ListenerSignature signature, String name) {
    Type type = signature.payload();
    return bus.topic(name, SubtypeCodec.of(codecs.of(type), name, type));
  }

  /** The causes count too, because proxies, futures and Spring's templates wrap exceptions. */
  private static Predicate<Exception> causedByAny(Class<?>[] types) {
    return failure ->
        Stream.<Throwable>iterate(failure, Objects::nonNull, Throwable::getCause)
            .limit(MAX_CAUSES)
            .anyMatch(cause -> Stream.of(types).anyMatch(type -> type.isInstance(cause)));
  }

  private JdbcPositions positions() {
    if (!ClassUtils.isPresent(KaikuAutoConfiguration.SPRING_JDBC, context.getClassLoader())) {
      throw new KaikuException.Misconfigured(
          "exactlyOnce", "exactlyOnce needs spring-jdbc", "add spring-boot-starter-jdbc");
    }
    return JdbcPositions.in(TransactionalDataSource.of(context, "exactlyOnce"));
  }

  private static Start parseStart(String text) {
    return Start.at(TimeParser.start(text, Instant.now(), ZoneId.systemDefault()));
  }

  private Duration durationOf(String attribute, String text) {
    return attributes.one(attribute, text, value -> TimeParser.duration(value, ChronoUnit.MILLIS));
  }

  /** Unlike those of different replicas, such listeners cannot be replacing each other. */
  private void requireOneType(Annotated<?> listener, ListenerSignature signature, String shared) {
    String role = new ListenerAdapter<>(listener, signature).role();
    String first = roles.putIfAbsent(shared, role);
    if (first != null && !first.equals(role)) {
      throw listener.invalid(
          "shares " + shared + " with a listener that takes another subtype",
          "use another subscription, or take the sealed type in one listener");
    }
  }
}
