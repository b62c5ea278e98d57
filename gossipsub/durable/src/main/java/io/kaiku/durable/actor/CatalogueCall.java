package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.protocol.ProtocolContext;
import java.util.List;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** A client that runs one operation on a catalogue or a group. Cancelling its result ends it. */
final class CatalogueCall<R> extends TopicRequest<CatalogueSession.Operation<R>, R> {
  private final Consumer<String> progress;
  private final Consumer<R> beforeCompletion;

  CatalogueCall(
      DurableModule module,
      String topic,
      CatalogueSession.Operation<R> operation,
      Consumer<String> progress,
      Consumer<R> beforeCompletion) {
    super(
        module, topic, "catalogue", (config, random) -> new CatalogueSession<>(config), operation);
    this.progress = progress;
    this.beforeCompletion = beforeCompletion;
    var unused = result.whenComplete((value, failure) -> finish());
  }

  @Override
  List<PeerId> seeds(ProtocolContext context) {
    return module.finder.locateCatalogues(topic, context);
  }

  @Override
  Machine<CatalogueSession.Operation<R>, DurableMessage, Tick, RequestEvent<R>> createMachine(
      ClientConfig config, RandomGenerator random) {
    var session = super.createMachine(config, random);
    return (in, nowMs, out) -> guard(() -> session.handle(in, nowMs, out));
  }

  /** Runs a task that includes the caller's code, whose exception becomes the result. */
  private void guard(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException e) {
      result.completeExceptionally(e);
    }
  }

  @Override
  void onEvent(RequestEvent<R> event) {
    switch (event) {
      case RequestEvent.Progress<R>(String text) ->
          guard(() -> progress.accept(Printable.replaceControls(text, '?')));
      case RequestEvent.Done<R>(R value) -> {
        beforeCompletion.accept(value);
        result.complete(value);
      }
      case RequestEvent.Failed<R>(CatalogueReply.Outcome outcome, String cause) ->
          result.completeExceptionally(
              DurableFailure.of(outcome, Printable.replaceControls(cause, '?')));
    }
  }
}
