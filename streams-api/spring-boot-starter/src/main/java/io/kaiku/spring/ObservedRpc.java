package io.kaiku.spring;

import io.kaiku.streams.rpc.CallContext;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.ServiceDefinition;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.aop.support.AopUtils;

/**
 * Creates the proxies that observe the calls of an RPC interface. A method that returns a publisher
 * is not observed, because its calls are made later, one for each subscription.
 */
final class ObservedRpc {
  private ObservedRpc() {}

  /** Returns a client that adds the current trace context to each call. */
  static <S> S client(
      Class<S> type, ServiceDefinition<S> service, CallOptions options, Observations observations) {
    S plain = service.client(options);
    return proxy(
        type,
        plain,
        (proxy, method, arguments) ->
            observations.callRpc(
                service.name(),
                method.getName(),
                trace ->
                    invoke(
                        service.client(Observations.withHeaders(options, trace)),
                        method,
                        arguments)));
  }

  /** Returns an implementation that runs the methods of a bean in the caller's trace. */
  static <S> S server(
      Class<S> type, ServiceDefinition<S> service, S bean, Observations observations) {
    return proxy(
        type,
        bean,
        (proxy, method, arguments) ->
            observations.serveRpc(
                service.name(),
                method.getName(),
                CallContext.current().headers(),
                () -> invoke(bean, method, arguments)));
  }

  /** Returns a proxy that passes the observed methods to a handler, and the others to a target. */
  @SuppressWarnings("ReferenceEquality") // A proxy has no value.
  private static <S> S proxy(Class<S> type, S target, InvocationHandler observed) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          if (method.isDefault()) {
            return invokeDefault(proxy, method, arguments);
          }
          if (method.getDeclaringClass() == Object.class) {
            return AopUtils.isEqualsMethod(method)
                ? proxy == arguments[0]
                : invoke(target, method, arguments);
          }
          Class<?> result = method.getReturnType();
          return result == Flow.Publisher.class || result == Publisher.class
              ? invoke(target, method, arguments)
              : observed.invoke(proxy, method, arguments);
        };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private static @Nullable Object invoke(Object target, Method method, Object[] arguments)
      throws Throwable {
    return AopUtils.invokeJoinpointUsingReflection(target, method, arguments);
  }

  /** Runs a default method on the proxy, so that the calls that it makes are observed. */
  private static @Nullable Object invokeDefault(Object proxy, Method method, Object[] arguments)
      throws Throwable {
    Class<?> type = method.getDeclaringClass();
    // The JDK's helper rejects an interface that is not public.
    return Modifier.isPublic(type.getModifiers())
        ? InvocationHandler.invokeDefault(proxy, method, arguments)
        : MethodHandles.privateLookupIn(type, MethodHandles.lookup())
            .unreflectSpecial(method, type)
            .asFixedArity()
            .bindTo(proxy)
            .invokeWithArguments(arguments);
  }
}
