package io.kaiku.spring;

import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.JdbcHandler;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.HandlerRole;
import io.kaiku.streams.internal.TimeParser;
import io.kaiku.streams.internal.json.SealedTypes;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.ServiceDefinition;
import io.kaiku.streams.topic.Subscription;
import io.micrometer.observation.transport.Kind;
import java.lang.reflect.Type;
import java.sql.Connection;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/** Starts the consumers, responders and services that annotations describe. */
final class ListenerStarter {
  private final EventBus bus;
  private final PayloadCodecs codecs;
  private final Observations observations;
  private final ApplicationContext context;
  private final DurableConsumers consumers;
  private final AttributeResolver attributes;

  ListenerStarter(
      EventBus bus,
      PayloadCodecs codecs,
      Observations observations,
      ConfigurableApplicationContext context,
      DurableConsumers consumers) {
    this.bus = bus;
    this.codecs = codecs;
    this.observations = observations;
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
    EventTopic<Object> topic = topicOf(listener, name);
    ConsumerBuilder<Object> consumer = topic.consumer().concurrency(options.concurrency());
    attributes.all("subjects", options.subjects()).forEach(consumer::subject);
    String group = attributes.one("group", options.group());
    return (group.isEmpty() ? consumer : consumer.group(group))
        .start(new FilteringHandler(handlerOf(listener, name), subtypeOf(listener)));
  }

  private static String subtypeOf(Annotated<?> listener) {
    Class<?> wanted = ResolvableType.forType(listener.payloadType(Message.class)).toClass();
    return SealedTypes.rootOf(wanted) == wanted ? "" : wanted.getSimpleName();
  }

  void startDurable(Annotated<KaikuDurableListener> listener) {
    attributes
        .all("topic", listener.annotation().topic())
        .forEach(name -> startDurable(listener, name));
  }

  private void startDurable(Annotated<KaikuDurableListener> listener, String name) {
    KaikuDurableListener options = listener.annotation();
    DurableTopic<Object> topic = topicOf(listener, name).durable();
    String subscription = attributes.one("subscription", options.subscription());
    DurableConsumerBuilder<Object> consumer =
        topic
            .consumer(subscription)
            .from(attributes.one("start", options.start(), ListenerStarter::parseStart))
            .concurrency(options.concurrency())
            .retry(
                options.attempts(),
                attributes.one("backoff", options.backoff(), ListenerStarter::parseDuration))
            .timeout(attributes.one("timeout", options.timeout(), ListenerStarter::parseDuration));
    attributes.all("subjects", options.subjects()).forEach(consumer::subject);
    var handler = new FilteringHandler(handlerOf(listener, topic.name()), subtypeOf(listener));
    consumers.start(
        topic,
        subscription,
        () ->
            options.exactlyOnce() ? consumer.start(positions(), handler) : consumer.start(handler));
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
    MessageHandler<DeadLetter> handler = handlerOf(listener, topic.deadLetters().name());
    consumers.start(
        topic.deadLetters(), subscription, () -> topic.deadLetters(subscription).start(handler));
  }

  List<Registration> respond(Annotated<KaikuResponder> responder) {
    return attributes.all("subject", responder.annotation().value()).stream()
        .map(subject -> respond(responder, subject))
        .toList();
  }

  private Registration respond(Annotated<KaikuResponder> responder, String subject) {
    boolean wrapped = responder.takes(Request.class);
    Type type = responder.payloadType(Request.class);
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
                  observations.receive(
                      "respond",
                      Kind.SERVER,
                      subject,
                      request.headers(),
                      () -> responder.invoke(wrapped ? request : request.value())),
                  "the responder returned null");
            });
  }

  <S> Registration serve(Class<S> type, Object bean) {
    ServiceDefinition<S> service = bus.rpc().service(type, codecs.serviceRules());
    return service.serve(ObservedRpc.server(type, service, type.cast(bean), observations));
  }

  private EventTopic<Object> topicOf(Annotated<?> listener, String name) {
    Type type = listener.payloadType(Message.class);
    return bus.topic(name, SubtypeCodec.of(codecs.of(type), name, type));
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
    return Start.at(TimeParser.start(text, Instant.now(), ZoneId.systemDefault()));
  }

  private static Duration parseDuration(String text) {
    return TimeParser.duration(text, ChronoUnit.MILLIS);
  }

  /** A handler that declares its subtype to the other members of its group or subscription. */
  private record FilteringHandler(MessageHandler<Object> delegate, String role)
      implements MessageHandler<Object>, JdbcHandler<Object>, HandlerRole {
    @Override
    public void on(Message<Object> message, Connection connection) throws Exception {
      delegate.on(message);
    }

    @Override
    public void on(Message<Object> message) throws Exception {
      delegate.on(message);
    }
  }
}
