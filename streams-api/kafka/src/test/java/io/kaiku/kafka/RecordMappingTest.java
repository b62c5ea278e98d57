package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.header.Header;
import org.junit.jupiter.api.Test;

class RecordMappingTest {
  @Test
  void aHeaderReturnsToKafkaInItsOwnSpellingAndInLowerCase() {
    Meta meta = fromKafka(Stream.of("__TypeId__", "kafka_correlationId", "tenant"));

    assertThat(meta.headers()).containsKeys("__typeid__", "kafka_correlationid");
    assertThat(namesInKafka(meta))
        .containsExactlyInAnyOrder(
            "__TypeId__",
            "__typeid__",
            "kafka_correlationId",
            "kafka_correlationid",
            "tenant",
            "kafka-timestamp");
  }

  @Test
  void aPublisherCanListSpellings() {
    Meta meta =
        Meta.none()
            .header("__TypeId__", "order")
            .header("kaiku-spelling", "__TypeId__ Absent __TypeId__ __TYPEID__");

    assertThat(namesInKafka(meta)).containsExactly("__typeid__", "__TypeId__");
  }

  @Test
  void aRecordWithoutRoomForItsSpellingsIsRejected() {
    assertThat(fromKafka(IntStream.range(0, 60).mapToObj(i -> "name" + i)).headers()).hasSize(64);

    assertThatThrownBy(() -> fromKafka(IntStream.range(0, 60).mapToObj(i -> "Name" + i)))
        .isInstanceOf(KaikuException.Misconfigured.class);
  }

  @Test
  void repeatedHeadersReturnToKafkaInTheirOrder() {
    var record = new ConsumerRecord<>("in", 0, 0, new byte[0], new byte[0]);
    Stream.of(1, -1, (int) 'z')
        .forEach(value -> record.headers().add("hop", new byte[] {value.byteValue()}));
    Meta meta = new RecordMapping("in", "orders", "in").toMeta(record, Uuid.ZERO_UUID);

    assertThat(meta.headers()).containsEntry("hop", "z");
    assertThat(headersInKafka(meta).filter(header -> header.key().equals("hop")).map(Header::value))
        .containsExactly(new byte[] {1}, new byte[] {-1}, new byte[] {'z'});
  }

  private static Meta fromKafka(Stream<String> names) {
    var record = new ConsumerRecord<>("in", 0, 0, new byte[0], new byte[0]);
    names.forEach(name -> record.headers().add(name, new byte[] {'x'}));
    return new RecordMapping("in", "orders", "in").toMeta(record, Uuid.ZERO_UUID);
  }

  private static Stream<String> namesInKafka(Meta meta) {
    return headersInKafka(meta)
        .map(Header::key)
        .filter(name -> !name.matches("kaiku-(via|origin|event-id)"));
  }

  @SuppressWarnings("unchecked") // The value is of that type.
  private static Stream<Header> headersInKafka(Meta meta) {
    Map<String, Object> properties =
        Map.of(
            "headers",
            meta.headers(),
            "value",
            Bytes.EMPTY,
            "key",
            "",
            "subject",
            "",
            "from",
            "shop",
            "epoch",
            "1",
            "sequence",
            1L,
            "publishedAt",
            Optional.empty());
    var event =
        (Message<Bytes>)
            Proxy.newProxyInstance(
                Message.class.getClassLoader(),
                new Class<?>[] {Message.class},
                (proxy, method, arguments) -> properties.get(method.getName()));
    return Arrays.stream(
        new RecordMapping("out", "orders", "out").toRecord(event).headers().toArray());
  }
}
