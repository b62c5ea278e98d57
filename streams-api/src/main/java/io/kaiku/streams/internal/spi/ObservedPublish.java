package io.kaiku.streams.internal.spi;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.observe.BusObserver.Kind;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.SingleEventPublisher;
import io.kaiku.streams.topic.Topic;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The publishing of one event in a batch of its own, as one observed operation. */
public final class ObservedPublish {
  private final Topic topic;
  private final RunningOperation operation;

  /**
   * The result of the event.
   *
   * @param handed its message ID and recipients
   * @param epoch the epoch of its stream; empty for a plain event
   * @param sequence its number in that stream; 0 for a plain event
   */
  public record Result(Handed handed, String epoch, long sequence) {}

  /** Starts the operation, within the trace that some headers name. */
  public ObservedPublish(Peer peer, Topic topic, Map<String, String> traceHeaders) {
    this.topic = topic;
    this.operation =
        peer.runtime().observations().point(Kind.PUBLISH, topic.name(), "").start(traceHeaders);
  }

  /** Publishes the event without blocking. A refused event may be sent again with other headers. */
  public CompletionStage<Result> send(
      String key, String subject, Map<String, String> headers, Bytes payload, boolean traced) {
    // Only replacing keeps the event within its limits.
    var sent = new LinkedHashMap<>(headers);
    operation.context().forEach(sent::replace);
    return SingleEventPublisher.publish(
        topic, new EventAttributes(key, subject, sent), payload, traced, Result::new);
  }

  /** Runs the work that calls {@link #send}, and ends the operation with its result. */
  public CompletionStage<Result> endWith(Supplier<CompletionStage<Result>> work) {
    return operation.endWith(work);
  }
}
