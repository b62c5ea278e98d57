package io.kaiku.kafka;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.kafka.core.PartitionDispatcher;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the skips and the retries that the control log has for a member's partitions. A retry
 * reads the original record instead of trusting the copy in the dead letter, which any consumer can
 * write. Only the member's thread uses it.
 */
final class InterventionReader implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(InterventionReader.class);

  /** How long one step may fetch records, during which the member reads no new ones. */
  private static final long FETCH_MS = 100;

  private final KafkaMember member;
  private final KafkaSubscription subscription;
  private final RecordFetcher fetcher;

  InterventionReader(KafkaMember member, KafkaSubscription subscription) {
    this.member = member;
    this.subscription = subscription;
    this.fetcher = new RecordFetcher(member.admin.cluster);
  }

  /**
   * Applies the pending skips and retries. Completed ones are recorded by the control log's next
   * flush.
   */
  void step(long generation) {
    recordResolved();
    subscription
        .log()
        .marks(ControlLog.Kind.SKIP, subscription.name())
        .forEach((id, event) -> skip(id, event, generation));
    var retries = new ArrayList<>(subscription.pendingRetries().entrySet());
    if (retries.isEmpty()) {
      fetcher.close();
    }
    retries.sort(Comparator.comparingLong(retry -> retry.getValue().offset()));
    long deadlineMs = Cluster.nowMs() + FETCH_MS;
    for (int i = 0; i < retries.size() && Cluster.nowMs() < deadlineMs; i++) {
      retry(retries.get(i).getKey(), retries.get(i).getValue());
    }
  }

  void recordResolved() {
    member.update(PartitionDispatcher::takeResolved).forEach(subscription::resolve);
  }

  /** A request stays until its event has become a dead letter, in case the member crashes. */
  private void skip(String id, ControlLog.Mark event, long generation) {
    boolean isDone =
        event.generation() < generation
            || member.update(
                dispatcher ->
                    dispatcher.partitions().contains(event.partition())
                        && !dispatcher.skip(event.partition(), event.offset() + 1, member.nowMs()));
    if (isDone) {
      subscription.log().remove(ControlLog.Kind.SKIP, subscription.name(), id);
    }
  }

  private void retry(String id, ControlLog.Mark mark) {
    TopicInfo topic = subscription.topic();
    EventRef letter;
    try {
      letter = EventRef.parse(DeadLetterRecord.topicFor(topic.name()), id);
    } catch (MalformedException | IllegalArgumentException e) {
      subscription.log().remove(ControlLog.Kind.RETRY, subscription.name(), id);
      return;
    }
    if (!member.update(dispatcher -> dispatcher.takesRetry(letter, mark.partition()))) {
      return;
    }
    TopicPartition address = topic.address(mark.partition());
    ConsumerRecord<byte[], byte[]> record =
        fetcher.first(Map.of(address, mark.offset()), whole -> whole).get(address);
    EventRecords.Event event =
        record == null || record.offset() != mark.offset()
            ? null
            : EventRecords.toEvent(topic.partition(mark.partition()), record);
    if (event != null
        && mark.isForEventAt(event.stored().origin().timeMs())
        && member.dispatcher.filter().test(event.attributes().subject())) {
      String key = event.attributes().key();
      member.runner.update(
          () -> member.dispatcher.addRetry(event.stored(), key, letter, member.nowMs()));
      return;
    }
    LOG.warn(
        "the subscription {} of topic {} cannot retry the record at offset {} of partition {},"
            + " because it has expired, or was compacted or truncated; publish its"
            + " dead letter again if needed",
        subscription.name(),
        topic.name(),
        mark.offset(),
        mark.partition());
    subscription.resolve(letter);
  }

  @Override
  public void close() {
    fetcher.close();
  }
}
