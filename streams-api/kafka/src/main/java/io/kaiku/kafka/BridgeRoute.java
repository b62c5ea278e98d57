package io.kaiku.kafka;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.bus.DurableTopic;
import java.util.function.BiConsumer;
import java.util.function.LongConsumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** The two topics of a bridge, and where it reports. */
record BridgeRoute(
    String name,
    DurableTopic<Bytes> topic,
    String kafkaTopic,
    Counters counters,
    LongConsumer onMissed,
    BiConsumer<ConsumerRecord<byte[], byte[]>, String> onRejected) {

  RecordMapping newMapping() {
    return new RecordMapping(name, topic.name(), kafkaTopic);
  }
}
