package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.RequestLoop;
import io.kaiku.durable.core.client.Tick;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/** A client whose machine takes one command and emits one result. */
final class TopicRequest<C, R> extends Client<C, Tick, RequestEvent<R>> {
  final CompletableFuture<R> result = new CompletableFuture<>();

  private final Factory<C, R> factory;
  private final C request;

  interface Factory<C, R> {
    RequestLoop<C, R> create(ClientConfig config, RandomGenerator random);
  }

  TopicRequest(DurableModule module, String topic, Factory<C, R> factory, C request) {
    super(module, topic, "request");
    this.factory = factory;
    this.request = request;
  }

  @Override
  RequestLoop<C, R> createMachine(ClientConfig config, RandomGenerator random) {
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
