package io.kaiku.spring;

import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.ServiceDefinition;
import io.kaiku.streams.topic.Subscription;
import io.micrometer.observation.transport.Kind;
import java.lang.annotation.Annotation;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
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
  static final int PHASE = SmartLifecycle.DEFAULT_PHASE - 4_096;

  private final ConfigurableApplicationContext context;
  private final EventBus bus;
  private final PayloadCodecs codecs;
  private final Observations observations;
  private final DurableConsumers consumers;
  private final List<Subscription> subscriptions = new ArrayList<>();
  private final List<Registration> registrations = new ArrayList<>();
  private volatile boolean running;
  private volatile boolean closing;

  KaikuLifecycle(
      ConfigurableApplicationContext context,
      EventBus bus,
      PayloadCodecs codecs,
      Observations observations,
      DurableConsumers consumers) {
    this.context = context;
    this.bus = bus;
    this.codecs = codecs;
    this.observations = observations;
    this.consumers = consumers;
  }

  @Override
  public synchronized void start() {
    var found = new HandlerScanner(context.getBeanFactory());
    running = true;
    var starter = new ListenerStarter(bus, codecs, observations, context, consumers);
    register(found.listeners, listener -> subscriptions.addAll(starter.startLive(listener)));
    register(found.responders, responder -> registrations.addAll(starter.respond(responder)));
    found.services.forEach((type, bean) -> registrations.add(starter.serve(type, bean)));
    // These come last, so that a mistake in another handler fails the start before stored events
    // are handled.
    register(found.deadLetterListeners, starter::startDeadLetters);
    register(found.durableListeners, starter::startDurable);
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
      consumers.stop();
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

  /** Starts handlers, and adds the name of its method to the error if the bus rejects one. */
  private static <A extends Annotation> void register(
      List<Annotated<A>> handlers, Consumer<Annotated<A>> start) {
    for (Annotated<A> handler : handlers) {
      try {
        start.accept(handler);
      } catch (KaikuException e) {
        throw handler.rejected(e);
      }
    }
  }

}
