package io.kaiku.spring;

import io.kaiku.node.config.TimeParser;
import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Scheduled;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.rpc.ServiceRules;
import java.lang.reflect.Type;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.ResolvableType;

/** Starts the leaders, entities and timer listeners that annotations describe. */
final class OwnerStarter {
  private final EventBus bus;
  private final PayloadCodecs codecs;
  private final AttributeResolver attributes;
  private final DurableConsumers consumers;

  OwnerStarter(
      EventBus bus,
      PayloadCodecs codecs,
      ConfigurableApplicationContext context,
      DurableConsumers consumers) {
    this.bus = bus;
    this.codecs = codecs;
    this.attributes = new AttributeResolver(context);
    this.consumers = consumers;
  }

  static void checkLeader(Annotated<KaikuLeader> leader) {
    leader.requireSynchronous();
    if (!takesAtMost(leader, Term.class)) {
      throw leader.invalid("has other parameters than a Term", "declare a Term, or none");
    }
  }

  static void checkFactory(Annotated<KaikuEntityFactory> factory) {
    factory.requireSynchronous();
    if (factory.method().getParameterCount() == 0
        || !takesAtMost(factory, String.class, Term.class)
        || !factory.method().getReturnType().isInterface()) {
      throw factory.invalid(
          "is not the factory of an entity",
          "let it take a String and optionally a Term, and return the RPC interface");
    }
  }

  private static boolean takesAtMost(Annotated<?> handler, Class<?>... types) {
    return Arrays.equals(
        handler.method().getParameterTypes(),
        Arrays.copyOf(types, handler.method().getParameterCount()));
  }

  static Type valueTypeOf(Annotated<KaikuTimerListener> listener) {
    listener.requireSynchronous();
    ResolvableType parameter = listener.parameter(Scheduled.class);
    return listener.payloadType(
        listener.takes(Scheduled.class) ? parameter.getGeneric(0) : parameter,
        "the value's type T, or as " + Scheduled.class.getName() + "<T>");
  }

  void lead(Annotated<KaikuLeader> leader) {
    KaikuLeader options = leader.annotation();
    String name = attributes.one("name", options.value());
    Scope scope = scopeOf(options.decidedIn(), options.eachSite());
    consumers.startOwner("leader " + name, () -> bus.lead(name, scope, leader::invoke));
  }

  void serve(Annotated<KaikuEntityFactory> factory) {
    serve(factory, factory.method().getReturnType());
  }

  private <S> void serve(Annotated<KaikuEntityFactory> factory, Class<S> type) {
    KaikuEntityFactory options = factory.annotation();
    ServiceRules rules =
        codecs
            .serviceRules()
            .withScope(scopeOf(options.decidedIn(), options.eachSite()))
            .withIdleTimeout(
                attributes.one(
                    "idleTimeout",
                    options.idleTimeout(),
                    text -> TimeParser.duration(text, ChronoUnit.MILLIS)));
    consumers.startOwner(
        "entities " + type.getName(),
        () ->
            bus.rpc()
                .service(type, rules)
                .serveByKey(
                    (key, term) -> {
                      try {
                        return type.cast(
                            Objects.requireNonNull(
                                factory.invoke(key, term), "the entity is null"));
                      } catch (Exception e) {
                        throw e instanceof RuntimeException unchecked
                            ? unchecked
                            : new CompletionException(e);
                      }
                    }));
  }

  void handleTimers(Annotated<KaikuTimerListener> listener) {
    String table = attributes.one("table", listener.annotation().value());
    boolean isWrapped = listener.takes(Scheduled.class);
    Timers<Object> timers = bus.timers(table, codecs.of(valueTypeOf(listener)));
    consumers.startOwner(
        "timers " + table,
        () -> timers.onDue(timer -> listener.invoke(isWrapped ? timer : timer.value())));
  }

  private Scope scopeOf(String decidedIn, boolean eachSite) {
    String site = attributes.one("decidedIn", decidedIn);
    if (eachSite && !site.isEmpty()) {
      throw new KaikuException.Misconfigured(
          "scope", "it has both decidedIn and eachSite", "remove one of them");
    }
    return eachSite ? Scope.eachSite() : site.isEmpty() ? Scope.network() : Scope.decidedIn(site);
  }
}
