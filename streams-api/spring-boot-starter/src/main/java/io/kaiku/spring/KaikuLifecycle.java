package io.kaiku.spring;

import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.ServiceDefinition;
import io.kaiku.streams.topic.Subscription;
import io.micrometer.observation.transport.Kind;
import java.lang.annotation.Annotation;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/**
 * Starts the annotated handlers once all beans exist, and stops the bus before any bean is
 * destroyed. It starts before the web server and stops after it, so HTTP requests can publish until
 * they have ended.
 */
final class KaikuLifecycle implements SmartLifecycle, ApplicationListener<ContextClosedEvent> {
  private static final int PHASE = SmartLifecycle.DEFAULT_PHASE - 4_096;

  private final ConfigurableApplicationContext context;
  private final EventBus bus;
  private final CodecResolver codecs;
  private final Observations observations;
  private final List<Subscription> subscriptions = new ArrayList<>();
  private final List<Registration> registrations = new ArrayList<>();
  private volatile boolean running;
  private volatile boolean closing;

  KaikuLifecycle(
      ConfigurableApplicationContext context,
      EventBus bus,
      CodecResolver codecs,
      Observations observations) {
    this.context = context;
    this.bus = bus;
    this.codecs = codecs;
    this.observations = observations;
  }

  @Override
  public synchronized void start() {
    var found = new HandlerScanner(context.getBeanFactory());
    running = true;
    found.listeners.forEach(listener -> subscriptions.add(register(listener, this::listen)));
    found.responders.forEach(responder -> registrations.add(register(responder, this::respond)));
    found.services.forEach((type, bean) -> registrations.add(serve(type, bean)));
  }

  /**
   * Stops the whole bus if the context closes. A context that is only paused can start the handlers
   * again.
   */
  @Override
  public synchronized void stop() {
    if (closing) {
      bus.close();
    } else {
      registrations.forEach(Registration::close);
      subscriptions.forEach(Subscription::close);
      subscriptions.forEach(
          subscription ->
              subscription.ended().toCompletableFuture().exceptionally(failure -> null).join());
    }
    registrations.clear();
    subscriptions.clear();
    running = false;
  }

  @Override
  public boolean isRunning() {
    return running;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }

  @Override
  public void onApplicationEvent(ContextClosedEvent event) {
    if (event.getApplicationContext().equals(context)) {
      closing = true;
    }
  }

  /** Starts a handler, and adds the name of its method to the error if the bus rejects it. */
  private static <A extends Annotation, R> R register(
      Annotated<A> handler, Function<Annotated<A>, R> start) {
    try {
      return start.apply(handler);
    } catch (KaikuException e) {
      throw handler.rejected(e);
    }
  }

  private Subscription listen(Annotated<KaikuListener> listener) {
    KaikuListener options = listener.annotation();
    String topic = resolve(options.topic());
    Type type = listener.payloadType(Message.class);
    Class<?> wanted = ResolvableType.forType(type).toClass();
    ConsumerBuilder<Object> consumer =
        bus.topic(topic, KaikuTemplate.codecOf(codecs, type))
            .consumer()
            .concurrency(options.concurrency());
    Arrays.stream(options.subjects()).map(this::resolve).forEach(consumer::subject);
    String group = resolve(options.group());
    boolean wrapped = listener.takes(Message.class);
    return (group.isEmpty() ? consumer : consumer.group(group))
        .start(
            message -> {
              // The codec of a subtype decodes its whole sealed hierarchy.
              if (ClassUtils.isAssignableValue(wanted, message.value())) {
                observations.receive(
                    "process",
                    Kind.CONSUMER,
                    topic,
                    message.headers(),
                    () -> listener.invoke(wrapped ? message : message.value()));
              }
            });
  }

  private Registration respond(Annotated<KaikuResponder> responder) {
    String subject = resolve(responder.annotation().value());
    boolean wrapped = responder.takes(Request.class);
    Type type = responder.payloadType(Request.class);
    Class<?> wanted = ResolvableType.forType(type).toClass();
    return bus.requests(
            subject,
            KaikuTemplate.codecOf(codecs, type),
            KaikuTemplate.codecOf(codecs, responder.resultType()))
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

  private <S> Registration serve(Class<S> type, Object bean) {
    ServiceDefinition<S> service = bus.rpc().service(type);
    return service.serve(ObservedRpc.server(type, service, type.cast(bean), observations));
  }

  private String resolve(String text) {
    return context.getEnvironment().resolveRequiredPlaceholders(text);
  }
}
