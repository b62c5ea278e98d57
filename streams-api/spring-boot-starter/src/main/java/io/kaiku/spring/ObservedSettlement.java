package io.kaiku.spring;

import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.micrometer.observation.Observation;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;

/**
 * Observes how the application settles a message. The observation of the listener cannot last until
 * then, because it would never end for a message that the application drops.
 */
final class ObservedSettlement implements InvocationHandler {
  private static final Set<String> OPERATIONS =
      Set.of("acknowledge", "retry", "retryAfter", "giveUp", "release");

  private final AcknowledgeableMessage<?> message;
  private final Supplier<Observation> observations;

  private ObservedSettlement(
      AcknowledgeableMessage<?> message, Supplier<Observation> observations) {
    this.message = message;
    this.observations = observations;
  }

  /** Returns a view of a message that records a new observation for each attempt to settle it. */
  static AcknowledgeableMessage<?> wrap(
      AcknowledgeableMessage<?> message, Supplier<Observation> observations) {
    return (AcknowledgeableMessage<?>)
        Proxy.newProxyInstance(
            AcknowledgeableMessage.class.getClassLoader(),
            new Class<?>[] {AcknowledgeableMessage.class},
            new ObservedSettlement(message, observations));
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // Calling equals on the proxy would recurse.
  public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
    return switch (method.getName()) {
      case "equals" -> proxy == arguments[0];
      case "hashCode" -> System.identityHashCode(proxy);
      default -> forward(method, arguments);
    };
  }

  private @Nullable Object forward(Method method, Object[] arguments) throws Throwable {
    Object result = AopUtils.invokeJoinpointUsingReflection(message, method, arguments);
    if (OPERATIONS.contains(method.getName())) {
      observations
          .get()
          .lowCardinalityKeyValue("messaging.operation.name", method.getName())
          .lowCardinalityKeyValue("outcome", Boolean.TRUE.equals(result) ? "applied" : "ignored")
          .start()
          .stop();
    }
    return result;
  }
}
