package io.kaiku.nats.server;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** Deletes consumers, both here and at the keepers. */
record ConsumerDeletions(
    Context context, RunningConsumers running, StoredSubscriptions subscriptions, Pushes pushes) {
  /** Ends some consumers, and returns whether there were any. */
  boolean onDeleted(Predicate<ConsumerKey> isDeleted) {
    pushes.removeIf(isDeleted);
    List<JetStreamConsumer> deleted =
        running.all.values().stream().filter(one -> isDeleted.test(one.key)).toList();
    deleted.forEach(consumer -> consumer.end(JetStreamConsumer.DELETED));
    return !deleted.isEmpty();
  }

  /**
   * Runs a deletion at the keepers, and ends the consumers that it concerns. Their members leave
   * first, because they would log it as a failure. It blocks.
   */
  void delete(Predicate<ConsumerKey> isDeleted, Supplier<CompletionStage<?>> deletion) {
    Map<SubscribedConsumer, CompletableFuture<?>> leaving = new HashMap<>();
    context.run(
        () ->
            running.all.forEach(
                (key, consumer) -> {
                  if (isDeleted.test(key) && consumer instanceof SubscribedConsumer subscribed) {
                    leaving.put(subscribed, subscribed.leave().toCompletableFuture());
                  }
                }));
    try {
      RunningConsumers.awaitBriefly(leaving.values().toArray(CompletableFuture<?>[]::new));
      var unused = Context.await(deletion.get());
      context.run(() -> onDeleted(isDeleted));
    } finally {
      context.run(() -> leaving.keySet().forEach(one -> one.end(JetStreamConsumer.PULL_AGAIN)));
    }
  }

  /** Deletes a subscription. It blocks. */
  void delete(ConsumerKey key) {
    delete(
        key::equals,
        () -> subscriptions.streams().durable(key.topic()).deleteSubscription(key.name()));
  }

  /** Deletes an inactive subscription, unless it has been changed or used since a report. */
  void expire(ConsumerKey key, SubscriptionState reported) {
    SubscriptionState state = subscriptions.statesOf(key.topic()).get(key.name());
    if (state != null
        && state.tag() == reported.tag()
        && state.idleMs() >= reported.idleMs()
        && state.members() == 0
        && context.call(() -> running.all.get(key) == null)) {
      delete(key);
    }
  }
}
