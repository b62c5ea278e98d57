package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PublishWindow;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ObservedFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the events of an {@code EventTopic} in the peer's event stream. Thread-safe. It is
 * internal, and is in this package only to reach the internals of {@link Topic}.
 *
 * @param <R> the type of a result, which all events of a batch share
 */
public final class NumberedPublisher<R> {

  private final Topic topic;
  private final TopicManager manager;
  private final Converter<R> converter;
  private volatile @Nullable BatchCompletion<R> latest;

  /** Creates the result of a batch. */
  @FunctionalInterface
  public interface Converter<R> {

    /**
     * Converts the router's result. The returned stage must not fail.
     *
     * @param startNanos when the first event of the batch was published
     */
    CompletionStage<R> convert(Handed result, long startNanos);
  }

  /** Creates the publisher of a topic. */
  public NumberedPublisher(Topic topic, Converter<R> converter) {
    this.topic = topic;
    this.manager = topic.manager();
    this.converter = converter;
  }

  /**
   * Publishes an event.
   *
   * @param optional further attributes; see {@link io.kaiku.gossipsub.actor.BatchPublisher#publish}
   * @param blocking whether to block while too many events are in flight
   * @param traced whether to request a trace of the event's batch
   */
  public CompletionStage<R> publish(
      Batch.Entry event, Bytes optional, boolean blocking, boolean traced) {
    BatchCompletion<R> completion = latest;
    // An unfinished batch keeps the topic in use, and so its rules applied.
    boolean inUse = completion != null && !completion.isDone();
    long startNanos = inUse ? 0 : System.nanoTime();
    Registration use = null;
    try {
      use = inUse ? null : manager.registry().use(topic, true);
      CompletionStage<PublishResult> batch =
          manager
              .pubSub()
              .batches()
              .publish(
                  topic.name(),
                  event,
                  optional,
                  blocking ? manager.maxBlockMs() : PublishWindow.NEVER_BLOCK,
                  traced);
      if (completion != null && completion.batch.equals(batch)) {
        return completion.newFuture();
      }
      return track(batch, inUse ? System.nanoTime() : startNanos);
    } catch (KaikuException.TopicRefused conflict) {
      var failed = new ObservedFuture<R>();
      failed.fail(conflict, topic::complain);
      return failed;
    } finally {
      if (use != null) {
        use.close();
      }
    }
  }

  /** Returns whether the topic's rules let it have event streams. */
  public boolean isOrdered() {
    return rules().publishesBatches();
  }

  /** Returns the rules that apply to the topic. */
  public TopicConfig rules() {
    Registration use = manager.registry().use(topic, false);
    try {
      return manager.pubSub().topicConfig(topic.name());
    } finally {
      use.close();
    }
  }

  /** Keeps the topic's rules applied for as long as the peer runs. */
  public void retainRules() {
    var unused = manager.registry().use(topic, true);
  }

  private CompletionStage<R> track(CompletionStage<PublishResult> batch, long startNanos) {
    Registration use = manager.registry().use(topic, true);
    var completion =
        new BatchCompletion<R>(
            batch, topic::complain, manager.pubSub().batches()::onResultDelivered);
    CompletionStage<R> first = completion.newFuture();
    latest = completion;
    var unused =
        batch
            .thenCompose(result -> converter.convert(Topic.toHanded(result), startNanos))
            .whenComplete(
                (value, failure) -> {
                  use.close();
                  Throwable cause =
                      failure == null
                          ? null
                          : Topic.publishFailure(topic.name(), ApiFutures.cause(failure));
                  completion.complete(value, cause);
                });
    return first;
  }
}
