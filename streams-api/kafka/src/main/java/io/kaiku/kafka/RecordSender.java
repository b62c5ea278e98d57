package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.apache.kafka.common.errors.RecordBatchTooLargeException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.jspecify.annotations.Nullable;

/**
 * Passes the events of one topic to Kafka's producer in their order. It runs its own thread while
 * events are queued, because the producer can block. Thread-safe.
 */
final class RecordSender {
  /** How long an event may wait for the topic, or behind others, before it is sent. */
  private static final long MAX_WAIT_MS = 10_000;

  private static final long PAUSE_MS = 250;

  private final TopicAdmin admin;
  private final String topic;

  // Guarded by this.
  private List<Pending> queued = new ArrayList<>();
  private boolean isRunning;

  // Only the running thread uses these fields.
  private @Nullable Destination destination;
  private @Nullable DurableFailure outage;

  /** The latest topic of this name that Kaiku has created. */
  private @Nullable Uuid declared;

  private record Destination(TopicInfo info, Map<Integer, KafkaPartition> partitions) {
    KafkaPartition partition(int index) {
      return partitions.computeIfAbsent(index, info::partition);
    }
  }

  RecordSender(TopicAdmin admin, String topic) {
    this.admin = admin;
    this.topic = topic;
  }

  void send(Batch.Entry event, TopicBackend.Outcome outcome) {
    synchronized (this) {
      queued.add(new Pending(event, outcome));
      if (isRunning) {
        return;
      }
      isRunning = true;
    }
    try {
      admin.cluster.start(this::run);
    } catch (DurableFailure stopped) {
      for (List<Pending> events = take(); !events.isEmpty(); events = take()) {
        events.forEach(each -> each.refuse(stopped));
      }
    }
  }

  private synchronized List<Pending> take() {
    List<Pending> taken = queued;
    queued = new ArrayList<>();
    isRunning = !taken.isEmpty();
    return taken;
  }

  private void run() {
    for (List<Pending> events = take(); !events.isEmpty(); events = take()) {
      try {
        update(admin.recent(topic).orElse(null));
      } catch (RuntimeException | Error e) {
        DurableFailure failure = admin.cluster.translate(e, DurableFailure.Kind.NOT_STORED);
        events.forEach(event -> event.refuse(failure));
        continue;
      }
      for (Pending event : events) {
        try {
          send(event);
        } catch (InvalidRecordException e) {
          event.onFailed(e, false);
        } catch (RuntimeException | Error e) {
          event.refuse(admin.cluster.translate(e, DurableFailure.Kind.NOT_STORED));
        }
      }
    }
  }

  private void update(@Nullable TopicInfo info) {
    declared = info != null && info.hasBrokerTimes() ? info.id() : declared;
    if (info == null) {
      destination = null;
    } else if (declared != null && !declared.equals(info.id())) {
      // A producer's own requests make a broker create a missing topic, usually with one copy.
      destination = null;
      outage =
          new DurableFailure(
              DurableFailure.Kind.NOT_STORED,
              "the Kafka topic "
                  + info.kafkaTopic()
                  + " was deleted, and has returned without a declaration; delete it, and turn off"
                  + " the brokers' auto.create.topics.enable");
    } else if (destination == null
        || destination.info.size() != info.size()
        || !destination.info.id().equals(info.id())) {
      destination = new Destination(info, new ConcurrentHashMap<>());
    }
  }

  private void send(Pending event) {
    while (destination == null && Cluster.nowMs() < event.deadlineMs) {
      connect();
      if (destination == null) {
        admin.cluster.pause(PAUSE_MS);
      }
    }
    Destination target = destination;
    if (target == null || Cluster.nowMs() >= event.deadlineMs) {
      throw target == null && outage != null
          ? outage
          : new DurableFailure(
              DurableFailure.Kind.NOT_STORED, "Kafka has not taken the earlier events for 10 s");
    }
    ProducerRecord<byte[], byte[]> record = EventRecords.toRecord(target.info, event.entry);
    Thread sender = Thread.currentThread();
    var unused =
        admin.cluster.send(
            record,
            (metadata, failure) -> {
              if (failure == null) {
                event.onStored(target.partition(metadata.partition()), metadata);
              } else {
                event.onFailed(failure, !sender.equals(Thread.currentThread()));
              }
            });
  }

  private void connect() {
    try {
      update(admin.require(topic));
    } catch (KafkaException | DurableFailure e) {
      DurableFailure failure = admin.cluster.translate(e, DurableFailure.Kind.UNAVAILABLE);
      outage = failure;
      if (failure.isDenied() || failure.kind() == DurableFailure.Kind.STOPPED) {
        throw failure;
      }
    }
  }

  /**
   * Returns whether the fault lies in the record. All other failures, also those of authorization
   * or of a missing topic, would hit the next record too.
   */
  private static boolean isRefusalOfRecord(Exception failure) {
    return failure instanceof RecordTooLargeException
        || failure instanceof RecordBatchTooLargeException
        || failure instanceof InvalidRecordException
        || failure instanceof InvalidTimestampException;
  }

  private final class Pending {
    final Batch.Entry entry;
    final long deadlineMs = Cluster.nowMs() + MAX_WAIT_MS;

    private final TopicBackend.Outcome outcome;

    /** A producer that has failed can both throw for a record and call back. */
    private final AtomicBoolean hasFailed = new AtomicBoolean();

    Pending(Batch.Entry entry, TopicBackend.Outcome outcome) {
      this.entry = entry;
      this.outcome = outcome;
    }

    void onStored(KafkaPartition partition, RecordMetadata metadata) {
      long number = metadata.offset() + 1;
      long offset = partition.refOf(number).offset();
      outcome.onStored(
          partition.stream(), 0, new Receipt(number, offset, metadata.timestamp(), Bytes.EMPTY));
    }

    /**
     * Reports a failed send. {@code wasAccepted} is false if the producer has rejected the record
     * before buffering it, in which case the producer calls back on the sending thread.
     */
    void onFailed(Exception cause, boolean wasAccepted) {
      DurableFailure failure =
          admin.cluster.translate(
              cause instanceof KafkaException known ? known : new KafkaException(cause),
              DurableFailure.Kind.OUTCOME_UNKNOWN);
      if (isRefusalOfRecord(cause)) {
        fail(
            DurableFailure.refused(
                DurableFailure.Kind.NOT_STORED, String.valueOf(failure.getMessage())));
      } else if (wasAccepted && !failure.isDenied()) {
        fail(failure);
      } else {
        refuse(failure);
      }
    }

    private void fail(DurableFailure failure) {
      if (!hasFailed.getAndSet(true)) {
        outcome.onFailed(failure);
      }
    }

    void refuse(DurableFailure cause) {
      fail(
          new DurableFailure(
              DurableFailure.Kind.NOT_STORED,
              String.valueOf(cause.getMessage()),
              cause.isDenied()));
    }
  }
}
