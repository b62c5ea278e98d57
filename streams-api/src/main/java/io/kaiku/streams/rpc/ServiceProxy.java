package io.kaiku.streams.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.CallRequest;
import io.kaiku.services.call.ClientCall;
import io.kaiku.services.call.PendingCall;
import io.kaiku.services.core.Status;
import io.kaiku.streams.CallException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.cluster.RunningTerm;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.BlockingSubscriber;
import io.kaiku.streams.internal.flow.PullSubscription;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Turns the method calls of an RPC client into calls to a replica. */
final class ServiceProxy implements InvocationHandler {
  private final ServiceHandle handle;
  private final Map<Method, MethodShape> methods;
  private final CallOptions options;

  /** Null unless the calls go to the owner of a key. */
  private final @Nullable String key;

  ServiceProxy(
      ServiceHandle handle,
      Map<Method, MethodShape> methods,
      CallOptions options,
      @Nullable String key) {
    this.key = key;
    this.handle = handle;
    this.methods = methods;
    this.options = options;
  }

  @Override
  public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given)
      throws Throwable {
    Object[] arguments = given == null ? new Object[0] : given;
    MethodShape shape = methods.get(method);
    if (shape == null) {
      return invokeLocally(proxy, method, arguments);
    }
    String operation = "call of " + handle.name + "." + shape.name();
    if (key != null) {
      return callOwner(key, shape, operation, arguments);
    }
    Flow.Publisher<?> input =
        shape.input() == null ? null : MethodShape.toFlow(arguments[arguments.length - 1]);
    Supplier<List<Bytes>> encoder =
        () -> handle.run(operation, null, () -> encode(shape, arguments));
    if (shape.result() == MethodShape.Result.STREAM) {
      List<Bytes> messages = encoder.get();
      Flow.Publisher<Object> publisher =
          subscriber -> {
            Objects.requireNonNull(subscriber, "subscriber");
            var unused =
                PullSubscription.start(
                    prepare(shape, operation, () -> messages, input), subscriber);
          };
      return MethodShape.fromFlow(method.getReturnType(), publisher);
    }
    Invocation invocation = prepare(shape, operation, encoder, input);
    return complete(shape, operation, invocation.observed, invocation.call, invocation::only);
  }

  private @Nullable Object callOwner(
      String owned, MethodShape shape, String operation, Object[] arguments) {
    if (shape.result() == MethodShape.Result.VALUE && EntityHost.isCurrent(handle, owned)) {
      throw new CallException(
          CallException.Code.FAILED_PRECONDITION,
          "an entity of "
              + handle.name
              + " cannot wait for a call to its own key; call its method directly");
    }
    RunningOperation observed = handle.point(Kind.CALL, shape.name()).start(options.headers);
    PendingCall call;
    try {
      List<Bytes> messages = handle.run(operation, null, () -> encode(shape, arguments));
      messages.addFirst(Bytes.utf8(owned));
      CallRequest request =
          handle.request(
              optionsOf(shape, observed), shape.name(), shape.since(), messages, true, false);
      call =
          handle
              .router()
              .newCall(
                  request,
                  owned,
                  RunningTerm.bucketOf(owned),
                  shape.result() == MethodShape.Result.STAGE);
    } catch (RuntimeException | Error e) {
      observed.end(e);
      throw e;
    }
    observed.setServer(call::server);
    return complete(
        shape, operation, observed, call, () -> handle.decodeResponse(shape.output(), call.call()));
  }

  private CallOptions optionsOf(MethodShape shape, RunningOperation observed) {
    CallOptions traced = options.withTrace(observed.context());
    return shape.idempotent() ? traced.withIdempotent(true) : traced;
  }

  /** Runs a call with one response, and returns that or its stage. */
  private @Nullable Object complete(
      MethodShape shape,
      String operation,
      RunningOperation observed,
      PendingCall call,
      ServiceHandle.Blocking<Object> work) {
    if (shape.result() == MethodShape.Result.STAGE) {
      return observed.endWith(() -> handle.runAsync(operation, call, work));
    }
    try {
      Object result = handle.run(operation, call, work);
      observed.end(null);
      return result;
    } catch (RuntimeException | Error e) {
      if (e instanceof CallException) {
        e.setStackTrace(new Throwable().getStackTrace());
      }
      observed.end(e);
      throw e;
    }
  }

  /** Begins to observe a call, which is then ready to start. */
  private Invocation prepare(
      MethodShape shape,
      String operation,
      Supplier<List<Bytes>> messages,
      Flow.@Nullable Publisher<?> input) {
    RunningOperation observed = handle.point(Kind.CALL, shape.name()).start(options.headers);
    try {
      return new Invocation(shape, operation, observed, messages.get(), input);
    } catch (RuntimeException | Error e) {
      observed.end(e);
      throw e;
    }
  }

  private static List<Bytes> encode(MethodShape shape, Object[] arguments) throws CallFailure {
    List<Bytes> messages = new ArrayList<>(arguments.length + 1);
    for (Codec<Object> codec : shape.arguments()) {
      messages.add(ServiceHandle.encode(codec, arguments[messages.size()]));
    }
    return messages;
  }

  @SuppressWarnings("ReferenceEquality") // Clients have no value.
  private Object invokeLocally(Object proxy, Method method, Object[] arguments) throws Throwable {
    if (method.isDefault()) {
      Class<?> type = method.getDeclaringClass();
      // The JDK's helper refuses an interface that is not public.
      return Modifier.isPublic(type.getModifiers())
          ? InvocationHandler.invokeDefault(proxy, method, arguments)
          : MethodHandles.privateLookupIn(type, MethodHandles.lookup())
              .unreflectSpecial(method, type)
              .bindTo(proxy)
              .invokeWithArguments(arguments);
    }
    return switch (method.getName()) {
      case "equals" -> proxy == arguments[0];
      case "hashCode" -> System.identityHashCode(proxy);
      default -> "client of " + handle.name;
    };
  }

  /** One call, and the thread that sends its stream. */
  private final class Invocation implements PullSubscription.Source<Object> {
    final ClientCall call;
    final RunningOperation observed;

    private final MethodShape shape;
    private final String operation;
    private final Flow.@Nullable Publisher<?> input;
    private final BlockingSubscriber<Object> sender = new BlockingSubscriber<>();
    private boolean started;

    Invocation(
        MethodShape shape,
        String operation,
        RunningOperation observed,
        List<Bytes> messages,
        Flow.@Nullable Publisher<?> input) {
      this.observed = observed;
      this.shape = shape;
      this.operation = operation;
      this.input = input;
      boolean streams = input != null || shape.result() == MethodShape.Result.STREAM;
      this.call =
          handle
              .client()
              .newCall(
                  handle.request(
                      optionsOf(shape, observed),
                      shape.name(),
                      shape.since(),
                      messages,
                      input == null,
                      streams));
      observed.setServer(call::server);
    }

    Object only() throws CallFailure {
      try {
        start();
        return handle.decodeResponse(shape.output(), call.receiveOnly());
      } finally {
        cancel();
      }
    }

    @Override
    public @Nullable Object next() {
      try {
        Object next = handle.run(operation, call, this::nextOrEnd).orElse(null);
        if (next == null) {
          observed.end(null);
        }
        return next;
      } catch (RuntimeException e) {
        observed.end(e);
        throw e;
      }
    }

    @Override
    public void close() {
      observed.end(null);
      cancel();
    }

    private void cancel() {
      call.cancel();
      if (input != null) {
        sender.interrupt();
      }
    }

    private Optional<Object> nextOrEnd() throws CallFailure {
      start();
      Bytes message = call.receive();
      return message == null
          ? Optional.empty()
          : Optional.of(
              Optional.ofNullable(handle.decodeResponse(shape.output(), message))
                  .orElseThrow(
                      () ->
                          new CallFailure(
                              Status.of(Status.INTERNAL, "an element of the stream is null"))));
    }

    private void start() throws CallFailure {
      if (!started) {
        started = true;
        call.start();
        if (input != null) {
          ApiFutures.runCallback(() -> send(input, Objects.requireNonNull(shape.input())));
        }
      }
    }

    private void send(Flow.Publisher<?> elements, Codec<Object> codec) {
      try {
        elements.subscribe(sender);
        for (Object next = sender.take(); next != null; next = sender.take()) {
          call.send(codec.encode(next));
        }
        call.end();
      } catch (CallFailure | CancellationException ended) {
        return; // The receiving side reports why.
      } catch (ExecutionException | InterruptedException | RuntimeException e) {
        call.cancel(
            Status.of(
                Status.CANCELLED,
                "the caller's stream has failed: "
                    + (e instanceof ExecutionException ? e.getCause() : e)));
      } finally {
        sender.close();
      }
    }
  }
}
