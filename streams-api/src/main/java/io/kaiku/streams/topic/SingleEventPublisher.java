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
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Publishes an event in the peer's ordered stream, in a batch of its own, and returns its message
 * ID and position. {@code EventTopic} cannot, because its events share the result of their batch.
 * This class is internal, and is in this package only to reach the internals of {@link Topic}.
 */
public final class SingleEventPublisher {

  /**
   * The result of one event.
   *
   * @param handed its message ID and recipients
   * @param epoch the epoch of its stream; empty for a plain event
   * @param sequence its number in that stream; 0 for a plain event
   */
  public record Result(Handed handed, String epoch, long sequence) {}

  private SingleEventPublisher() {}

  /** Publishes an event without blocking. The stage fails as that of {@link Topic#publish} does. */
  public static CompletionStage<Result> publish(
      Topic topic,
      String key,
      String subject,
      Map<String, String> headers,
      Bytes payload,
      boolean traced) {
    Registration use;
    try {
      use = topic.manager().registry().use(topic, true);
    } catch (KaikuException.TopicRefused conflict) {
      return CompletableFuture.failedFuture(conflict);
    }
    try {
      var entry = new Batch.Entry(new EventAttributes(key, subject, headers).encode(), payload);
      BatchPublisher.SingleEvent sent =
          topic.manager().pubSub().batches().publishAlone(topic.name(), entry, traced);
      return sent.result()
          .handle(
              (result, failure) -> {
                use.close();
                if (failure != null) {
                  throw Topic.publishFailure(topic.name(), ApiFutures.cause(failure));
                }
                return toResult(result, sent.batch());
              });
    } catch (RuntimeException e) {
      use.close();
      throw e;
    }
  }

  private static Result toResult(PublishResult result, @Nullable Batch batch) {
    if (batch == null) {
      return new Result(Topic.toHanded(result), "", 0);
    }
    var handed =
        new Handed(
            batch.unpack(0).id(MessageIdFunction.ORIGIN),
            result.acknowledged(),
            result.sent(),
            result.remoteDataCentres());
    return new Result(handed, batch.stream().epoch().hex(), batch.first());
  }
}
