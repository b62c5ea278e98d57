package io.kaiku.kafka;

import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.jspecify.annotations.Nullable;

/**
 * Converts between the events of a topic on Kafka and its records. A dead letter is a copy of its
 * event with further headers, so that Kafka's own tools can read it.
 */
final class EventRecords {
  private static final String SUBSCRIPTION = "kaiku-dead-subscription";
  private static final String REASON = "kaiku-dead-reason";
  private static final String ATTEMPTS = "kaiku-dead-attempts";
  private static final String EVENT = "kaiku-dead-event";
  private static final String OFFSET = "kaiku-dead-offset";
  private static final String TIMESTAMP = "kaiku-dead-timestamp";
  private static final Set<String> OF_LETTERS =
      Set.of(SUBSCRIPTION, REASON, ATTEMPTS, EVENT, OFFSET, TIMESTAMP);

  /** The bits of a message ID's number that are left for the offset. */
  private static final int OFFSET_BITS = 48;

  /** An event, with its metadata in decoded form. */
  record Event(StoredEvent stored, EventAttributes attributes) {}

  private EventRecords() {}

  /**
   * Returns the record for an event or a dead letter.
   *
   * @throws InvalidRecordException if the event cannot be represented as a record of this topic
   */
  static ProducerRecord<byte[], byte[]> toRecord(TopicInfo topic, Batch.Entry event) {
    if (DeadLetterRecord.isDeadLetters(topic.name())) {
      try {
        return toRecord(
            topic,
            DeadLetterRecord.decode(DeadLetterRecord.originOf(topic.name()), event.payload()));
      } catch (MalformedException e) {
        throw new InvalidRecordException("it is not a dead letter: " + e.getMessage(), e);
      }
    }
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    if (attributes.key().isEmpty() && topic.isCompacted()) {
      throw new InvalidRecordException("each event of a compacted topic needs a key");
    }
    return RecordFormat.write(topic.kafkaTopic(), null, attributes, event.payload());
  }

  private static ProducerRecord<byte[], byte[]> toRecord(TopicInfo topic, DeadLetterRecord letter) {
    EventAttributes event = EventAttributes.decode(letter.event().attributes());
    Map<String, String> headers = new LinkedHashMap<>(event.headers());
    headers.put(SUBSCRIPTION, letter.subscription());
    headers.put(REASON, letter.reason());
    headers.put(ATTEMPTS, Integer.toString(letter.attempts()));
    headers.put(EVENT, new EventRef(letter.stream(), letter.number()).toString());
    headers.put(OFFSET, Long.toString(letter.place().offset()));
    headers.put(TIMESTAMP, Long.toString(letter.timeMs()));
    return RecordFormat.write(
        topic.kafkaTopic(),
        null,
        new EventAttributes(event.key(), event.subject(), headers),
        letter.event().payload());
  }

  /** Returns the event of a record. Any record has one, even if Kaiku could not publish it. */
  static Event toEvent(KafkaPartition partition, ConsumerRecord<byte[], byte[]> record) {
    RecordFormat.Content content = RecordFormat.read(record);
    if (!content.spellings().isEmpty()) {
      content.headers().put(RecordFormat.SPELLING, content.spellings());
    }
    var attributes =
        new EventAttributes(
            content.key(), Objects.requireNonNullElse(content.subject(), ""), content.headers());
    Bytes payload = record.value() == null ? Bytes.EMPTY : Bytes.wrap(record.value());
    String topic = partition.stream().topic();
    DeadLetterRecord letter =
        DeadLetterRecord.isDeadLetters(topic) ? letterOf(topic, attributes, payload) : null;
    if (letter != null) {
      attributes = new EventAttributes(content.key(), letter.subscription(), Map.of());
      payload = letter.encode();
    }
    long number = record.offset() + 1;
    var origin =
        new StoredEvent.Origin(
            partition.stream(),
            number,
            (long) partition.index() << OFFSET_BITS | number,
            Math.clamp(record.timestamp(), 0, Batch.MAX_NUMBER),
            partition.refOf(number),
            "");
    return new Event(
        new StoredEvent(origin, 0, new Batch.Entry(attributes.encode(), payload)), attributes);
  }

  /**
   * Parses the dead letter in a record, or returns null if its headers are missing or malformed.
   * The consumer's codec then reports the record as unreadable.
   */
  private static @Nullable DeadLetterRecord letterOf(
      String topic, EventAttributes record, Bytes payload) {
    Map<String, String> given = record.headers();
    Map<String, String> headers = new LinkedHashMap<>(given);
    headers.keySet().removeAll(OF_LETTERS);
    try {
      EventRef event =
          EventRef.parse(DeadLetterRecord.originOf(topic), given.getOrDefault(EVENT, ""));
      StreamId stream = event.stream();
      boolean hasOffset = Long.parseLong(given.get(OFFSET)) > 0;
      return new DeadLetterRecord(
          given.getOrDefault(SUBSCRIPTION, ""),
          given.getOrDefault(REASON, ""),
          Integer.parseInt(given.get(ATTEMPTS)),
          stream,
          event.number(),
          Long.parseLong(given.get(TIMESTAMP)),
          new Batch.Entry(
              new EventAttributes(record.key(), record.subject(), headers).encode(), payload),
          KafkaPartition.of(
                  stream.topic(), stream.epoch(), KafkaPartition.indexOf(stream), hasOffset)
              .refOf(event.number()));
    } catch (MalformedException | IllegalArgumentException e) {
      return null;
    }
  }
}
