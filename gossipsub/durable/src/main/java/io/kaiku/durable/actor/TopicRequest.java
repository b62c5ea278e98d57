package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.kernel.machine.Machine;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.random.RandomGenerator;

/** A client whose machine takes one command and emits one result. */
final class TopicRequest<C, T, E> extends Client<C, T, E> {
  final CompletableFuture<E> result = new CompletableFuture<>();

  private final BiFunction<ClientConfig, RandomGenerator, Machine<C, DurableMessage, T, E>> factory;
  private final C request;

  TopicRequest(
      DurableModule module,
      String topic,
      BiFunction<ClientConfig, RandomGenerator, Machine<C, DurableMessage, T, E>> factory,
      C request) {
    super(module, topic, "request");
    this.factory = factory;
    this.request = request;
  }

  @Override
  Machine<C, DurableMessage, T, E> createMachine(ClientConfig config, RandomGenerator random) {
    return factory.apply(config, random);
  }

  @Override
  void onStart() {
    command(request);
  }

  @Override
  void onEvent(E event) {
    finish();
    result.complete(event);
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
