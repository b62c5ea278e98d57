package io.kaiku.streams.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.internal.cluster.RunningOwner;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;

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

  private static final int MAX_KEY_BYTES = 1_024;

  private final Class<S> type;
  private final ServiceRules rules;
  private final int major;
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
    this.rules = rules;
    this.major = annotation == null ? 1 : annotation.major();
    this.byName = MethodShape.of(type, rules);
    this.byMethod =
        byName.values().stream()
            .collect(Collectors.toUnmodifiableMap(MethodShape::method, shape -> shape));
    this.handle = handleOf(peer, name, "");
  }

  private ServiceHandle handleOf(Peer peer, String name, String suffix) {
    return new ServiceHandle(
        peer,
        name,
        ServiceProtocols.rpc(name, major) + suffix,
        rules,
        new Declaration(
            type.getName(),
            byName.values().stream()
                .collect(Collectors.toMap(MethodShape::name, MethodShape::signature))));
  }

  private ServiceHandle handleByKey() {
    for (MethodShape shape : byName.values()) {
      if (shape.input() != null || shape.result() == MethodShape.Result.STREAM) {
        throw new KaikuException.Misconfigured(
            "type",
            type.getSimpleName()
                + "."
                + shape.name()
                + " has a stream, which would hold up all other calls of its key",
            "move it to an interface that is served without keys");
      }
    }
    return handleOf(handle.peer, handle.name, ServiceProtocols.BY_KEY);
  }

  private int version() {
    return byName.values().stream().mapToInt(MethodShape::since).reduce(0, Math::max);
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
    Objects.requireNonNull(implementation, "implementation");
    var dispatcher = new ServiceDispatcher(handle, byName);
    ServiceDispatcher.Target target = () -> implementation;
    return handle.serve(version(), call -> dispatcher.handle(call, target));
  }

  /**
   * Serves the calls of {@link #clientByKey} with one object, an <em>entity</em>, for each key. The
   * replicas share the keys, which needs keepers. Methods with streams are refused.
   *
   * <p>An entity is created at its first call, and gets one call at a time, until the stage of an
   * asynchronous one has completed. It is dropped when it has been {@linkplain
   * ServiceRules#withIdleTimeout idle}, when its key moves, and after an exception other than a
   * {@link io.kaiku.streams.CallException}. If it is {@link AutoCloseable}, it is then closed. A
   * running call is interrupted if the lease lapses, or if it holds up a hand-over for ten seconds.
   * The stage of an asynchronous one is then no longer awaited.
   *
   * @param entities creates the entity of a key, and may block. Its state belongs in a database, or
   *     in a table that is guarded by the term.
   */
  public Owner serveByKey(BiFunction<String, Term, ? extends S> entities) {
    Objects.requireNonNull(entities, "entities");
    return host(
        (key, term) ->
            EntityHost.Instance.of(
                Objects.requireNonNull(entities.apply(key, term), "the entity is null")));
  }

  /**
   * Like {@link #serveByKey}, with a Pekko actor for each key. An actor that has stopped is started
   * again at the next call. An idle one first handles the messages in its mailbox.
   *
   * @param facade implements the interface with messages to an actor, usually with {@code
   *     AskPattern.ask}
   */
  public <M> Owner serveActors(
      ActorSystem<?> system,
      BiFunction<String, Term, Behavior<M>> behavior,
      Function<ActorRef<M>, ? extends S> facade) {
    var actors =
        new EntityActors<M>(
            system,
            Objects.requireNonNull(behavior, "behavior"),
            Objects.requireNonNull(facade, "facade"));
    try {
      RunningOwner owner = host(actors::spawn);
      owner.onEnded(actors::stop);
      return owner;
    } catch (RuntimeException e) {
      actors.stop();
      throw e;
    }
  }

  private RunningOwner host(BiFunction<String, Term, EntityHost.Instance> factory) {
    ServiceHandle keyed = handleByKey();
    return new EntityHost(keyed, new ServiceDispatcher(keyed, byName), rules, major, factory)
        .start(version());
  }

  /** Returns the client of each key, with the default options. */
  public Function<String, S> clientByKey() {
    return clientByKey(CallOptions.defaults());
  }

  /**
   * Returns a function from a key to a client, whose calls go to the {@linkplain #serveByKey
   * entity} of that key. Keep the function; its clients are cheap. A key has 1 to 1,024 bytes of
   * UTF-8.
   *
   * <p>The calls of one key run in the order in which this peer has made them, because each waits
   * for the response to the previous one. A call also waits while its key moves. Its default
   * timeout is therefore 12 s longer than that of other calls. If the owner crashes during a call,
   * the call fails with {@link io.kaiku.streams.CallException#mayHaveRun}, unless it is idempotent.
   */
  public Function<String, S> clientByKey(CallOptions options) {
    if (!options.target.isEmpty() || options.resumable) {
      throw new KaikuException.Misconfigured(
          "options",
          "a call with a key goes to its owner, so it cannot have a target or be resumable",
          "remove that option");
    }
    ServiceHandle keyed = handleByKey();
    CallOptions timed =
        options.timeout == null ? options.withTimeout(keyed.timeoutByKey()) : options;
    return key -> {
      // Without this, two keys could share an entity, because UTF-8 has no lone surrogates.
      if (key.isEmpty() || !isEncodable(key)) {
        throw new KaikuException.Misconfigured(
            "key",
            "the key is empty, too long or not valid Unicode",
            "use 1 to 1,024 bytes of UTF-8");
      }
      return proxyOf(new ServiceProxy(keyed, byMethod, timed, key));
    };
  }

  private static boolean isEncodable(String key) {
    Bytes encoded = Bytes.utf8(key);
    return encoded.size() <= MAX_KEY_BYTES && encoded.utf8().equals(key);
  }

  private S proxyOf(ServiceProxy calls) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, calls));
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
    return proxyOf(new ServiceProxy(handle, byMethod, options, null));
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
