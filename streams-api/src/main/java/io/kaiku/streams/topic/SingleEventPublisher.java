package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.BatchPublisher;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Publishes an event in the peer's event stream, in a batch of its own, and returns its message ID
 * and position. {@code EventTopic} cannot, because its events share the result of their batch. This
 * class is internal, and is in this package only to reach the internals of {@link Topic}.
 */
public final class SingleEventPublisher {

  /** Creates the result of an event. A plain event has an empty epoch and the sequence number 0. */
  public interface ResultFactory<R> {
    R create(Handed handed, String epoch, long sequence);
  }

  private SingleEventPublisher() {}

  /** Publishes an event without blocking. The stage fails as that of {@link Topic#publish} does. */
  public static <R> CompletionStage<R> publish(
      Topic topic,
      EventAttributes attributes,
      Bytes payload,
      boolean traced,
      ResultFactory<R> results) {
    Registration use;
    try {
      use = topic.manager().registry().use(topic, true);
    } catch (KaikuException.TopicRefused conflict) {
      return CompletableFuture.failedFuture(conflict);
    }
    try {
      var entry = new Batch.Entry(attributes.encode(), payload);
      BatchPublisher.SingleEvent sent =
          topic.manager().pubSub().batches().publishAlone(topic.name(), entry, traced);
      return sent.result()
          .handle(
              (result, failure) -> {
                use.close();
                if (failure != null) {
                  throw Topic.publishFailure(topic.name(), ApiFutures.cause(failure));
                }
                return toResult(result, sent.batch(), results);
              });
    } catch (RuntimeException e) {
      use.close();
      throw e;
    }
  }

  private static <R> R toResult(
      PublishResult result, @Nullable Batch batch, ResultFactory<R> results) {
    if (batch == null) {
      return results.create(Topic.toHanded(result), "", 0);
    }
    var handed =
        new Handed(
            batch.unpack(0).id(MessageIdFunction.ORIGIN),
            result.acknowledged(),
            result.sent(),
            result.remoteDataCentres());
    return results.create(handed, batch.stream().epoch().hex(), batch.first());
  }
}
