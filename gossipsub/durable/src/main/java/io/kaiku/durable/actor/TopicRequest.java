package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.kernel.machine.Machine;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/** A client whose machine takes one command and emits one result. */
class TopicRequest<C, R> extends TopicClient<C, Tick, RequestEvent<R>> {
  final CompletableFuture<R> result = new CompletableFuture<>();

  private final Factory<C, R> factory;
  private final C request;

  interface Factory<C, R> {
    Machine<C, DurableMessage, Tick, RequestEvent<R>> create(
        ClientConfig config, RandomGenerator random);
  }

  TopicRequest(DurableModule module, String topic, String role, Factory<C, R> factory, C request) {
    super(module, topic, role);
    this.factory = factory;
    this.request = request;
  }

  @Override
  Machine<C, DurableMessage, Tick, RequestEvent<R>> createMachine(
      ClientConfig config, RandomGenerator random) {
    return factory.create(config, random);
  }

  @Override
  void onStart() {
    command(request);
  }

  @Override
  void onEvent(RequestEvent<R> event) {
    finish();
    if (event instanceof RequestEvent.Done<R>(R value)) {
      result.complete(value);
    } else if (event instanceof RequestEvent.Failed<R> failed) {
      result.completeExceptionally(DurableFailure.of(failed.outcome(), failed.cause()));
    }
  }

  @Override
  void onInterrupted() {
    finish();
    result.completeExceptionally(DurableFailure.interrupted());
  }

  @Override
  void abort() {
    result.completeExceptionally(DurableFailure.stopped());
  }
}
