package io.kaiku.durable.actor;

import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Publishes the dead letters of one member. Thread-safe. */
final class DeadLetterWriter {
  private final MemberHost member;
  private final TopicBackend backend;
  private final String subscription;
  private final PubSub pubSub;
  private final Counters counters;
  private final LogThrottle storedLog = new LogThrottle();
  private final LogThrottle blockedLog = new LogThrottle();

  DeadLetterWriter(
      MemberHost member,
      TopicBackend backend,
      String subscription,
      PubSub pubSub,
      Counters counters) {
    this.member = member;
    this.backend = backend;
    this.subscription = subscription;
    this.pubSub = pubSub;
    this.counters = counters;
  }

  /** Blocks until the dead letter of a job is acknowledged. Returns false if that has failed. */
  boolean store(MemberJob job) {
    if (DeadLetterRecord.isDeadLetters(member.topic)) {
      member.warn(storedLog, "skips " + job + ": " + job.error());
      return true;
    }
    String topic = DeadLetterRecord.topicFor(member.topic);
    var result = new Result();
    try {
      backend.publisher(topic, pubSub).publish(letterOf(job), -1, result);
    } catch (DurableFailure e) {
      result.onFailed(e);
    }
    Optional<DurableFailure> failure = result.join();
    if (failure.isPresent()) {
      counters.count("subscription.blocked");
      member.warn(
          blockedLog,
          "cannot store a dead letter, so later events of its key wait: "
              + failure.get().getMessage());
    } else {
      counters.count("subscription.dead_letter");
      member.warn(storedLog, "has moved an event to " + topic + ": " + job);
    }
    return failure.isEmpty();
  }

  private Batch.Entry letterOf(MemberJob job) {
    StoredEvent event = job.event();
    // Only another client of Kafka can write an event beyond these limits.
    boolean fits =
        event.entry().attributes().size() <= EventAttributes.MAX_BYTES
            && event.entry().payload().size() <= Manifest.MAX_EVENT_BYTES;
    var letter =
        new DeadLetterRecord(
            subscription,
            (fits ? "" : "(too large to be copied) ")
                + DeadLetterRecord.disclosable(member.topic, job.error()),
            job.attempts(),
            event.origin().stream(),
            event.number(),
            event.origin().timeMs(),
            fits ? event.entry() : new Batch.Entry(Bytes.EMPTY, Bytes.EMPTY),
            event.ref());
    // A key that is not UTF-8 grows when it is decoded.
    String key = Bytes.utf8(job.key()).size() <= EventAttributes.MAX_KEY_BYTES ? job.key() : "";
    return new Batch.Entry(
        new EventAttributes(key, subscription, Map.of()).encode(), letter.encode());
  }

  private static final class Result extends CompletableFuture<Optional<DurableFailure>>
      implements TopicBackend.Outcome {
    @Override
    public void onStored(StreamId stream, int index, Receipt receipt) {
      complete(Optional.empty());
    }

    @Override
    public void onFailed(DurableFailure failure) {
      complete(Optional.of(failure));
    }
  }
}
