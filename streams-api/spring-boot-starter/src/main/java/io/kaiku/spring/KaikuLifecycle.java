package io.kaiku.spring;

import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.topic.Subscription;
import java.lang.annotation.Annotation;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.scheduling.TaskScheduler;

/**
 * Starts the annotated handlers once all beans exist, and stops all handlers before any bean is
 * destroyed. It starts before the web server and stops after it. The bus itself closes only when
 * its bean is destroyed, so that running tasks can still publish.
 */
final class KaikuLifecycle implements SmartLifecycle, ApplicationListener<ContextClosedEvent> {
  private static final int PHASE = SmartLifecycle.DEFAULT_PHASE - 4_096;

  private final ConfigurableApplicationContext context;
  private final EventBus bus;
  private final PayloadCodecs codecs;
  private final DurableConsumers consumers;
  private final List<Subscription> subscriptions = new ArrayList<>();
  private final List<Registration> registrations = new ArrayList<>();
  private final LateHandlers lateHandlers = new LateHandlers();
  private volatile boolean running;
  private volatile boolean closing;

  KaikuLifecycle(
      ConfigurableApplicationContext context,
      EventBus bus,
      PayloadCodecs codecs,
      DurableConsumers consumers) {
    this.context = context;
    this.bus = bus;
    this.codecs = codecs;
    this.consumers = consumers;
  }

  @Override
  public synchronized void start() {
    var found = new HandlerScanner(context.getBeanFactory());
    context.getBeanFactory().addBeanPostProcessor(lateHandlers);
    running = true;
    var starter = new ListenerStarter(bus, codecs, context, consumers);
    register(found.listeners, listener -> subscriptions.addAll(starter.startLive(listener)));
    register(found.responders, responder -> registrations.addAll(starter.respond(responder)));
    found.services.forEach((type, bean) -> registrations.add(starter.serve(type, bean)));
    // These come last, so that a mistake in another handler fails the start before stored events
    // are handled.
    register(found.deadLetterListeners, starter::startDeadLetters);
    found.durableListeners.stream()
        .filter(listener -> listener.annotation().exactlyOnce())
        .forEach(this::rejectConflict);
    register(found.durableListeners, starter::startDurable);
    var owners = new OwnerStarter(bus, codecs, context, consumers);
    register(found.entityFactories, owners::serve);
    register(found.leaders, owners::lead);
    register(found.timerListeners, owners::handleTimers);
  }

  /**
   * Stops all handlers of the bus for good if the context closes. A context that is only paused can
   * start the handlers again.
   */
  @Override
  public synchronized void stop() {
    if (closing) {
      if (!bus.peer().stopped().toCompletableFuture().isDone()) {
        bus.peer().runtime().drainHandlers(true).join();
        // A handler that outlived its beans would fail, and make its event a dead letter.
        bus.peer().runtime().durableModule().abortMembers();
        consumers.abortOwners();
      }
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
      // The bus of a parent context goes on, and only this context's handlers stop.
      for (String name : context.getBeanNamesForType(EventBus.class, false, false)) {
        if (context.getBeanFactory().containsSingleton(name) && bus.equals(context.getBean(name))) {
          closing = true;
          closeAfterExecutors(name);
        }
      }
    }
  }

  /** Some executors wait for their tasks only when they are destroyed, after all phases. */
  private void closeAfterExecutors(String busName) {
    ConfigurableListableBeanFactory beans = context.getBeanFactory();
    for (Class<?> type : List.of(Executor.class, TaskScheduler.class)) {
      for (String executor : beans.getBeanNamesForType(type, false, false)) {
        beans.registerDependentBean(busName, executor);
      }
    }
    // An application's own bus may have been registered without a destroy method.
    if (beans instanceof DefaultSingletonBeanRegistry registry) {
      registry.registerDisposableBean(busName, bus::close);
    }
  }

  private void rejectConflict(Annotated<KaikuDurableListener> listener) {
    ListenerTransactions.conflictOf(listener.bean(), listener.method(), context.getBeanFactory())
        .ifPresent(
            conflict -> {
              String[] parts = conflict.split("; ", 2);
              throw listener.invalid("is exactlyOnce, but " + parts[0], parts[1]);
            });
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
