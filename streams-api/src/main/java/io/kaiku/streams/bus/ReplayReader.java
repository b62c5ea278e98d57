package io.kaiku.streams.bus;

import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.internal.flow.PullSubscription;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and decodes one replay. One thread at a time may call {@link #take}, and one may decode.
 */
final class ReplayReader<T> implements PullSubscription.Source<Message<T>> {
  private static final Logger LOG = LoggerFactory.getLogger(EventReplay.class);

  private final EventLog<T> log;
  private final TopicBackend.Reader replay;
  private final ConsumerOptions options;
  private final Consumer<Delivery.Unreadable<T>> onUnreadable;
  private final StoredEventDecoder<T> decoder;
  private final LogThrottle missedLog = new LogThrottle();
  private @Nullable KeptBatch batch;
  private int index;
  private Iterator<StoredEvent> records = Collections.emptyIterator();

  ReplayReader(
      EventLog<T> log,
      TopicBackend.Reader replay,
      ConsumerOptions options,
      Consumer<Delivery.Unreadable<T>> onUnreadable) {
    this.log = log;
    this.replay = replay;
    this.options = options;
    this.onUnreadable = onUnreadable;
    this.decoder = log.newDecoder();
  }

  @Override
  public @Nullable Message<T> next() {
    Message<T> message = decodeNext();
    while (message == null && begin(take())) {
      message = decodeNext();
    }
    return message;
  }

  /** Waits for the next part of the replay: a batch, a gap or its end. */
  Replay.Event take() {
    try {
      return replay.take();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return new Replay.Failed("its thread was interrupted");
    }
  }

  /**
   * Begins to decode a part. Returns false if the replay is complete, and throws if it has failed.
   */
  boolean begin(Replay.Event part) {
    switch (part) {
      case Replay.Events(KeptBatch next, int fromIndex) -> {
        batch = next;
        index = fromIndex;
      }
      case Replay.Records(List<StoredEvent> events) -> records = events.iterator();
      case Replay.Missed missed ->
          reportMissed(describe(new EventRef(missed.stream(), missed.last())), missed.count());
      case Replay.NotImported(long count) -> reportMissed("origin: another site", count);
      case Replay.Failed(String cause, boolean isDenied) ->
          throw log.unavailable("a replay", cause, isDenied);
      case Replay.Completed() -> {
        return false;
      }
    }
    return true;
  }

  /** Returns the next message of the current part, or null if it has no more. */
  @Nullable Message<T> decodeNext() {
    Message<T> message = null;
    while (message == null && batch != null && index < batch.count()) {
      int at = index++;
      EventAttributes attributes = EventAttributes.decode(batch.entry(at).attributes());
      if (!batch.isSkipped(at) && options.matches(attributes.subject())) {
        message =
            decoder.decode(
                StoredEvent.of(StoredEvent.Origin.of(batch), batch, at),
                attributes,
                null,
                onUnreadable);
      }
    }
    while (message == null && records.hasNext()) {
      StoredEvent event = records.next();
      EventAttributes attributes = EventAttributes.decode(event.entry().attributes());
      if (options.matches(attributes.subject())) {
        message = decoder.decode(event, attributes, null, onUnreadable);
      }
    }
    return message;
  }

  private void reportMissed(String last, long count) {
    long total = missedLog.record(count, log.runtime.tools().clock().nowMs());
    if (total > 0) {
      LOG.atWarn()
          .addKeyValue("topic", log.name())
          .log(
              "a replay of topic {} omits {} events, because they have expired or no keeper has a"
                  + " copy; latest {}",
              log.name(),
              total,
              last);
    }
    decoder.onMissed(count);
    options.onMissed().accept(count);
  }

  private static String describe(EventRef event) {
    StreamId stream = event.stream();
    if (stream.author().equals(KafkaPartition.AUTHOR)) {
      return "partition: " + KafkaPartition.indexOf(stream);
    }
    return event.offset() == 0 ? "publisher: " + stream.author() : "offset: " + event.offset();
  }

  @Override
  public void close() {
    replay.close();
  }
}
