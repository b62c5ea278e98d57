package io.kaiku.streams.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.core.Status;
import io.kaiku.streams.CallException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.BlockingSubscriber;
import io.kaiku.streams.internal.flow.PullSubscription;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/** Passes the calls of an RPC service to the methods of its implementation. */
final class ServiceDispatcher {
  private final ServiceHandle handle;
  private final Map<String, MethodShape> methods;

  /** What one call runs on. */
  @FunctionalInterface
  interface Target {
    Object implementation() throws Exception;

    /** Waits for the result of an asynchronous method. */
    default void await(ServerCall call, CompletableFuture<?> result)
        throws CallFailure, InterruptedException {
      call.await(result);
    }

    /** Throws if the result must not be sent. */
    default void confirm() throws CallFailure {}
  }

  ServiceDispatcher(ServiceHandle handle, Map<String, MethodShape> methods) {
    this.handle = handle;
    this.methods = methods;
  }

  void handle(ServerCall call, Target target) throws CallFailure {
    MethodShape shape = methods.get(call.method());
    var served = new ServedCall(call, handle);
    served.run(
        handle.point(Kind.SERVE, shape == null ? MetricNames.OTHER : shape.name()),
        () -> dispatch(served, shape, target),
        handle::onHandlerFailed);
  }

  private void dispatch(ServedCall served, @Nullable MethodShape shape, Target target)
      throws Exception {
    ServerCall call = served.call;
    if (shape == null) {
      throw new CallException(
          CallException.Code.UNIMPLEMENTED, handle.name + " has no method " + call.method());
    }
    List<Object> arguments = new ArrayList<>();
    for (Codec<Object> codec : shape.arguments()) {
      arguments.add(handle.decodeRequest(call, codec, call.receive()));
    }
    Input input = shape.input() == null ? null : new Input(call, shape.input());
    if (input != null) {
      arguments.add(
          MethodShape.fromFlow(shape.method().getParameterTypes()[arguments.size()], input));
    } else if (call.receive() != null) {
      throw new CallException(
          CallException.Code.INVALID_ARGUMENT,
          "the request has more than " + arguments.size() + " arguments");
    }
    try {
      Object result = shape.method().invoke(target.implementation(), arguments.toArray());
      switch (shape.result()) {
        case VALUE -> {
          target.confirm();
          served.reply(handle.encodeResponse(shape.output(), result));
        }
        case STAGE -> {
          CompletableFuture<?> future = ((CompletionStage<?>) result).toCompletableFuture();
          target.await(call, future);
          target.confirm();
          served.reply(handle.encodeResponse(shape.output(), future.join()));
        }
        case STREAM -> stream(call, MethodShape.toFlow(result), shape.output());
      }
    } finally {
      if (input != null) {
        input.end();
      }
    }
  }

  private void stream(ServerCall call, Flow.Publisher<?> elements, Codec<Object> codec)
      throws CallFailure, ExecutionException, InterruptedException {
    var subscriber = new BlockingSubscriber<Object>();
    call.onCancelled(subscriber::interrupt);
    try {
      call.accept();
      elements.subscribe(subscriber);
      for (Object next = subscriber.take(); next != null; next = subscriber.take()) {
        call.send(handle.encodeResponse(codec, next));
      }
    } catch (CancellationException e) {
      throw new CallFailure(Status.of(Status.CANCELLED, "the caller has cancelled the call"));
    } finally {
      subscriber.close();
    }
  }

  /** The caller's stream, which allows one subscriber. */
  private final class Input implements Flow.Publisher<Object>, PullSubscription.Source<Object> {
    private final ServerCall call;
    private final Codec<Object> codec;
    private @Nullable PullSubscription<Object> subscription;
    private boolean ended;

    Input(ServerCall call, Codec<Object> codec) {
      this.call = call;
      this.codec = codec;
    }

    @Override
    public synchronized void subscribe(Flow.Subscriber<? super Object> subscriber) {
      if (subscription == null && !ended) {
        subscription = PullSubscription.start(this, subscriber);
      } else {
        var unused =
            PullSubscription.start(
                PullSubscription.failing(
                    subscription == null
                        ? callEnded()
                        : new IllegalStateException("the stream of a call allows one subscriber")),
                subscriber);
      }
    }

    synchronized void end() {
      ended = true;
      if (subscription != null) {
        subscription.fail(callEnded());
      }
    }

    private static RuntimeException callEnded() {
      return new CallException(CallException.Code.CANCELLED, "the call has ended");
    }

    @Override
    public @Nullable Object next() {
      try {
        Bytes message = call.receive();
        Object element = message == null ? null : handle.decodeRequest(call, codec, message);
        if (message != null && element == null) {
          throw new CallException(
              CallException.Code.INVALID_ARGUMENT, "an element of the stream is null");
        }
        return element;
      } catch (CallFailure failure) {
        throw new CallException(
            CallException.Code.of(failure.status().code()), failure.status().description());
      }
    }

    @Override
    public void close() {
      // The response may go on. The call's end discards what the caller still sends.
    }
  }
}
