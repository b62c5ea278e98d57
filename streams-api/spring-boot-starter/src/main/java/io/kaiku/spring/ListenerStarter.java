package io.kaiku.spring;

import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.Subscription;
import io.micrometer.observation.transport.Kind;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.lang.reflect.Type;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.ServiceDefinition;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.ApplicationContext;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/** Starts the consumer that the annotation of a listener describes. */
final class ListenerStarter {
  private final EventBus bus;
  private final PayloadCodecs codecs;
  private final Observations observations;
  private final ApplicationContext context;
  private final DurableConsumers consumers;

  ListenerStarter(
      EventBus bus,
      PayloadCodecs codecs,
      Observations observations,
      ApplicationContext context,
      DurableConsumers consumers) {
    this.bus = bus;
    this.codecs = codecs;
    this.observations = observations;
    this.context = context;
    this.consumers = consumers;
  }

  List<Subscription> startLive(Annotated<KaikuListener> listener) {
    KaikuListener options = listener.annotation();
    EventTopic<Object> topic = topicOf(listener, options.topic());
    ConsumerBuilder<Object> consumer = topic.consumer().concurrency(options.concurrency());
    Arrays.stream(options.subjects()).map(this::resolve).forEach(consumer::subject);
    String group = resolve(options.group());
    return List.of((group.isEmpty() ? consumer : consumer.group(group))
        .start(handlerOf(listener, topic.name())));
  }

  void startDurable(Annotated<KaikuDurableListener> listener) {
    KaikuDurableListener options = listener.annotation();
    DurableTopic<Object> topic = topicOf(listener, options.topic()).durable();
    String subscription = resolve(options.subscription());
    DurableConsumerBuilder<Object> consumer =
        topic
            .consumer(subscription)
            .from(parseStart(resolve(options.start())))
            .concurrency(options.concurrency())
            .retry(options.attempts(), parseDuration("backoff", resolve(options.backoff())))
            .timeout(parseDuration("timeout", resolve(options.timeout())));
    Arrays.stream(options.subjects()).map(this::resolve).forEach(consumer::subject);
    MessageHandler<Object> handler = handlerOf(listener, topic.name());
    consumers.start(
        topic,
        subscription,
        () ->
            options.exactlyOnce()
                ? consumer.start(positions(), (message, connection) -> handler.on(message))
                : consumer.start(handler));
  }

  void startDeadLetters(Annotated<KaikuDeadLetterListener> listener) {
    KaikuDeadLetterListener options = listener.annotation();
    DurableTopic<?> topic = bus.topic(resolve(options.topic()), Codec.bytes()).durable();
    String subscription = resolve(options.subscription());
    MessageHandler<DeadLetter> handler = handlerOf(listener, topic.deadLetters().name());
    consumers.start(
        topic.deadLetters(), subscription, () -> topic.deadLetters(subscription).start(handler));
  }

  List<Registration> respond(Annotated<KaikuResponder> responder) {
    String subject =
        context.getEnvironment().resolveRequiredPlaceholders(responder.annotation().value());
    boolean wrapped = responder.takes(Request.class);
    Type type = responder.payloadType(Request.class);
    Class<?> wanted = ResolvableType.forType(type).toClass();
    return List.of(bus.requests(
            subject,
            codecs.of(type),
            codecs.of(responder.resultType()))
        .respond(
            request -> {
              if (!ClassUtils.isAssignableValue(wanted, request.value())) {
                throw new CallException(
                    CallException.Code.INVALID_ARGUMENT,
                    subject + " takes only " + wanted.getSimpleName());
              }
              return Objects.requireNonNull(
                  observations.receive(
                      "respond",
                      Kind.SERVER,
                      subject,
                      request.headers(),
                      () -> responder.invoke(wrapped ? request : request.value())),
                  "the responder returned null");
            }));
  }

  <S> Registration serve(Class<S> type, Object bean) {
    ServiceDefinition<S> service = bus.rpc().service(type);
    return service.serve(ObservedRpc.server(type, service, type.cast(bean), observations));
  }

  private EventTopic<Object> topicOf(Annotated<?> listener, String name) {
    return bus.topic(
        resolve(name), codecs.of(listener.payloadType(Message.class)));
  }

  /** Returns a handler that throws whatever the method throws, so that the bus can retry it. */
  private <T> MessageHandler<T> handlerOf(Annotated<?> listener, String topic) {
    Class<?> wanted = ResolvableType.forType(listener.payloadType(Message.class)).toClass();
    boolean wrapped = listener.takes(Message.class);
    return message -> {
      // The codec of a subtype decodes its whole sealed hierarchy.
      if (ClassUtils.isAssignableValue(wanted, message.value())) {
        observations.receive(
            "process",
            Kind.CONSUMER,
            topic,
            message.headers(),
            () -> listener.invoke(wrapped ? message : message.value()));
      }
    };
  }

  private JdbcPositions positions() {
    if (!ClassUtils.isPresent(KaikuAutoConfiguration.SPRING_JDBC, context.getClassLoader())) {
      throw new KaikuException.Misconfigured(
          "exactlyOnce", "exactlyOnce needs spring-jdbc", "add spring-boot-starter-jdbc");
    }
    return JdbcPositions.in(TransactionalDataSource.of(context, "exactlyOnce"));
  }

  private static Start parseStart(String text) {
    try {
      return switch (text) {
        case "beginning" -> Start.beginning();
        case "now" -> Start.now();
        default -> Start.at(Instant.parse(text));
      };
    } catch (DateTimeParseException e) {
      throw new KaikuException.Misconfigured(
          "start",
          "the start is \"" + text + "\"",
          "use beginning, now, or a time such as 2030-01-31T12:00:00Z",
          e);
    }
  }

  private static Duration parseDuration(String attribute, String text) {
    try {
      return DurationStyle.detectAndParse(text);
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured(
          attribute,
          "the " + attribute + " is \"" + text + "\"",
          "use a duration such as 500ms or 30s",
          e);
    }
  }

  private String resolve(String text) {
    return context.getEnvironment().resolveRequiredPlaceholders(text);
  }
}
