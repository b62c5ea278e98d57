package io.kaiku.streams.rpc;

import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;

/**
 * An RPC service that a plain Java interface defines, obtained from {@link RpcSystem#service}.
 * Thread-safe.
 *
 * <pre>{@code
 * interface Stock {
 *   int available(String sku);                                  // blocks the caller
 *   CompletionStage<Receipt> reserve(String sku, int count);
 *   Flow.Publisher<Level> watch(String sku);                    // server streaming
 *   CompletionStage<Total> load(Flow.Publisher<Item> items);    // client streaming
 *   Flow.Publisher<Level> check(Flow.Publisher<String> skus);   // both
 * }
 * }</pre>
 *
 * <p>A stream is a {@code Flow.Publisher} or an {@code org.reactivestreams.Publisher}, and is
 * back-pressured from end to end. Each subscription to a returned publisher makes a new call, and
 * cancelling it cancels that call. Default methods run in the caller.
 *
 * <p>Replicas are chosen as for a {@link RequestTopic}, and calls fail with a {@link
 * io.kaiku.streams.CallException}. Each call has its own virtual thread in the server, where {@link
 * CallContext#current} describes it.
 *
 * <p>A server compares the types of a caller's interface with its own. Calls avoid a replica whose
 * types disagree, and never run at one whose types are unrelated.
 *
 * @param <S> the interface
 */
public final class ServiceDefinition<S> {
  private static final Duration DEFAULT_READY_TIMEOUT = Duration.ofMinutes(1);

  private final Class<S> type;
  private final ServiceHandle handle;
  private final Map<String, MethodShape> byName;
  private final Map<Method, MethodShape> byMethod;

  ServiceDefinition(Peer peer, Class<S> type, ServiceRules rules) {
    RpcService annotation = type.getAnnotation(RpcService.class);
    String name =
        ServiceHandle.checkName(
            annotation == null || annotation.name().isEmpty()
                ? type.getSimpleName()
                : annotation.name());
    this.type = type;
    this.byName = MethodShape.of(type, rules);
    this.byMethod =
        byName.values().stream()
            .collect(Collectors.toUnmodifiableMap(MethodShape::method, shape -> shape));
    this.handle =
        new ServiceHandle(
            peer,
            name,
            ServiceProtocols.rpc(name, annotation == null ? 1 : annotation.major()),
            rules,
            new Declaration(
                type.getName(),
                byName.values().stream()
                    .collect(Collectors.toMap(MethodShape::name, MethodShape::signature))));
  }

  /** Returns the name under which the service is found. */
  public String name() {
    return handle.name;
  }

  /**
   * Serves calls until the registration or the bus is closed. Calls that are running then are
   * finished, and callers move to other replicas without a failure.
   *
   * @param implementation is called concurrently, and may block
   * @throws io.kaiku.streams.KaikuException.AlreadyServed if this peer already serves this major
   *     version
   * @throws io.kaiku.streams.KaikuException.Misconfigured if this peer is not among the permitted
   *     servers
   */
  public Registration serve(S implementation) {
    int version = byName.values().stream().mapToInt(MethodShape::since).reduce(0, Math::max);
    return handle.serve(
        version,
        new ServiceDispatcher(
            handle, byName, Objects.requireNonNull(implementation, "implementation")));
  }

  /** Returns a client with the default options. */
  public S client() {
    return client(CallOptions.defaults());
  }

  /**
   * Returns a client. It is thread-safe, needs no closing, and is cheap enough to create for one
   * call.
   */
  public S client(CallOptions options) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            new ServiceProxy(handle, byMethod, options)));
  }

  /** Waits like {@link #ready(int, Duration)} for one replica, with a timeout of one minute. */
  public CompletionStage<List<String>> ready() {
    return ready(1, DEFAULT_READY_TIMEOUT);
  }

  /** Waits until this many replicas are known, and returns the peer IDs of all that are. */
  public CompletionStage<List<String>> ready(int replicas, Duration timeout) {
    return handle.ready(replicas, timeout);
  }
}
