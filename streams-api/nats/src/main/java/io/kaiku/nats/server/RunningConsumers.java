package io.kaiku.nats.server;

import io.kaiku.durable.core.rpc.Definition;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The JetStream consumers that run at this gateway, and the limits on their number. */
final class RunningConsumers {
  /** Half of the consumers and replays that a peer can have are left for other uses. */
  private static final int MAX_CONSUMERS = 2_048;

  private static final int MAX_ORDERED_PER_CLIENT = 256;

  /** A replay that is behind holds a few MiB, so one is allowed for each 8 MiB of the heap. */
  private static final int MAX_READING_AHEAD =
      Math.clamp(Runtime.getRuntime().maxMemory() >> 23, 16, MAX_CONSUMERS);

  private static final long STALE_MS = 2_000;

  private static final long BRIEF_WAIT_MS = 1_000;

  final Map<ConsumerKey, JetStreamConsumer> all = new HashMap<>();
  private final Context context;
  private final Topics topics;
  private boolean isStopping;

  RunningConsumers(Context context, Topics topics) {
    this.context = context;
    this.topics = topics;
  }

  /** Returns the consumer that a client means, if it runs here. */
  @Nullable JetStreamConsumer find(Client client, String stream, String name) {
    StreamConfig known = topics.called(stream);
    if (known == null) {
      return null;
    }
    JetStreamConsumer found = all.get(new ConsumerKey(known.topic, name, client.service()));
    found = found != null ? found : all.get(ConsumerKey.durable(known.topic, name));
    return found != null
        ? found
        : all.get(ConsumerKey.durable(known.topic, Definition.EPHEMERAL_PREFIX + name));
  }

  /** Returns the names of the ordered consumers that a client can see. */
  List<String> orderedOf(Client client, String topic) {
    return all.keySet().stream()
        .filter(key -> key.topic().equals(topic) && client.service().equals(key.service()))
        .map(ConsumerKey::name)
        .toList();
  }

  /** Makes room for an ordered consumer of a client, or throws {@link ApiError}. */
  void requireRoomForOrdered(Client client) {
    if (all.values().stream()
            .filter(one -> one instanceof OrderedConsumer ordered && ordered.owner.equals(client))
            .count()
        >= MAX_ORDERED_PER_CLIENT) {
      throw new ApiError(
          400,
          10_026,
          "a connection can have at most " + MAX_ORDERED_PER_CLIENT + " ordered consumers");
    }
    requireRoom();
    if (limitReadAhead() >= MAX_READING_AHEAD) {
      throw ApiError.unavailable(
          MAX_READING_AHEAD
              + " ordered consumers are catching up, which is the most for this heap");
    }
  }

  /**
   * Limits the number of ordered consumers that read ahead, and returns how many remain. It first
   * ends those that have delivered nothing for the longest time. No event is lost, because their
   * clients create them again.
   */
  int limitReadAhead() {
    List<OrderedConsumer> reading =
        all.values().stream()
            .filter(OrderedConsumer.class::isInstance)
            .map(OrderedConsumer.class::cast)
            .filter(OrderedConsumer::readsAhead)
            .sorted(Comparator.comparingLong(OrderedConsumer::takenMs))
            .toList();
    int count = reading.size();
    for (OrderedConsumer consumer : reading) {
      boolean isStale = Context.nowMs() - consumer.takenMs() >= STALE_MS;
      if (count > MAX_READING_AHEAD || (count == MAX_READING_AHEAD && isStale)) {
        consumer.end(JetStreamConsumer.DELETED);
        count--;
      }
    }
    return count;
  }

  /** Makes room by ending an ordered consumer whose client has gone, or throws {@link ApiError}. */
  void requireRoom() {
    if (isStopping) {
      throw ApiError.unavailable("the gateway is stopping");
    } else if (all.size() >= MAX_CONSUMERS) {
      all.values().stream()
          .filter(one -> one instanceof OrderedConsumer ordered && ordered.isAbandoned())
          .findAny()
          .orElseThrow(
              () ->
                  ApiError.unavailable("the gateway already runs " + MAX_CONSUMERS + " consumers"))
          .end(JetStreamConsumer.DELETED);
    }
  }

  /** Waits briefly until the acknowledgements of some consumers are stored. It blocks. */
  void commit(Predicate<ConsumerKey> isConcerned) {
    CompletableFuture<?>[] commits =
        context.call(
            () ->
                all.values().stream()
                    .filter(consumer -> isConcerned.test(consumer.key))
                    .map(consumer -> consumer.commit().toCompletableFuture())
                    .toArray(CompletableFuture<?>[]::new));
    awaitBriefly(commits);
  }

  static void awaitBriefly(CompletableFuture<?>... futures) {
    var unused =
        Context.await(
            CompletableFuture.allOf(futures)
                .handle((done, failure) -> true)
                .completeOnTimeout(false, BRIEF_WAIT_MS, TimeUnit.MILLISECONDS));
  }

  /** Returns whether consumers may deliver, which they do not while the gateway stops. */
  boolean mayDeliver() {
    return !isStopping;
  }

  void stopDelivering() {
    isStopping = true;
  }

  boolean awaitAcknowledgements() {
    return all.values().stream().anyMatch(consumer -> consumer.progress().unacknowledged() > 0);
  }

  /** Ends all consumers. The future completes when they have left their subscriptions. */
  CompletableFuture<Void> endAll() {
    List<JetStreamConsumer> ending = List.copyOf(all.values());
    ending.forEach(consumer -> consumer.end("409 Server Shutdown"));
    return CompletableFuture.allOf(
        ending.stream().map(consumer -> consumer.stopped).toArray(CompletableFuture<?>[]::new));
  }
}
