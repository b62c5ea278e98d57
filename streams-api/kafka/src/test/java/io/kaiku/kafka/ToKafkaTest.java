package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.MockProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.NetworkException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests the records in flight, with a producer whose results the test decides. */
@ExtendWith(KaikuExtension.class)
class ToKafkaTest {
  private record Sent(String value, Callback callback) {}

  private static final class ManualProducer extends MockProducer<byte[], byte[]> {
    final List<Sent> sent = new CopyOnWriteArrayList<>();

    @Override
    public synchronized Future<RecordMetadata> send(
        ProducerRecord<byte[], byte[]> record, Callback callback) {
      sent.add(new Sent(Bytes.wrap(record.value()).utf8(), callback));
      return new CompletableFuture<>();
    }

    Sent await(int index) {
      Wait.until("record " + index + " is sent", () -> sent.size() > index);
      return sent.get(index);
    }
  }

  @Test
  void eachKeyHasOneRecordInFlightThroughItsRetries(TestNetwork network) {
    int keys = 200;
    EventBus bus = network.bus(network.keep("orders"));
    DurableTopic<Bytes> orders = bus.topic("orders", Codec.bytes()).durable();
    for (int i = 0; i <= keys; i++) {
      var unused = orders.publish(Bytes.utf8("order " + i), Meta.key("k" + i % keys));
    }
    var producer = new ManualProducer();
    var route =
        new BridgeRoute(
            "bridge",
            orders,
            "orders",
            bus.peer().counters("kafka"),
            count -> {},
            (record, reason) -> {});

    KafkaBridge bridge = ToKafka.start(route, producer);

    producer.await(keys - 1);
    for (Sent sent : producer.sent) {
      sent.callback.onCompletion(
          null, sent.value.equals("order 0") ? new NetworkException("down") : null);
    }
    Sent repeated = producer.await(keys);
    assertThat(repeated.value).isEqualTo("order 0");
    repeated.callback.onCompletion(null, new RecordTooLargeException());
    Sent refused = producer.await(keys + 1);
    assertThat(refused.value).isEqualTo("order 0");
    refused.callback.onCompletion(null, null);
    Sent next = producer.await(keys + 2);
    assertThat(next.value).isEqualTo("order " + keys);
    next.callback.onCompletion(null, null);
    network.awaitCaughtUp(orders, "bridge");
    bridge.close();
    assertThat(producer.closed()).isTrue();
  }
}
