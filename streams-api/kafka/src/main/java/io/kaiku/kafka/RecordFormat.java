package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.StringJoiner;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.header.Header;
import org.jspecify.annotations.Nullable;

/** The form of an event as a Kafka record, which bridges and topics on Kafka share. */
final class RecordFormat {
  /** Lists the names of an event's headers that have capitals in Kafka, which is case-sensitive. */
  static final String SPELLING = "kaiku-spelling";

  private static final String SUBJECT = "kaiku-subject";

  /** Lists the headers of an event whose values are in Base64, and {@link #KEY} for its key. */
  private static final String BASE64 = "kaiku-base64";

  /** Lists the headers of a record that a later one of the same name hides, as NAME:BASE64. */
  private static final String EARLIER = "kaiku-earlier";

  /** No header of an event can have this name. */
  private static final String KEY = ":key";

  /**
   * The metadata of a record, which may exceed the limits of an event.
   *
   * @param headers a map that the caller may change
   * @param spellings the value of {@link #SPELLING}, or an empty string
   */
  record Content(
      String key, @Nullable String subject, Map<String, String> headers, String spellings) {}

  private RecordFormat() {}

  /**
   * Returns the record for an event.
   *
   * @param timeMs null to leave the timestamp to Kafka
   * @throws InvalidRecordException if a value that is marked as Base64 is not
   */
  static ProducerRecord<byte[], byte[]> write(
      String kafkaTopic, @Nullable Long timeMs, EventAttributes event, Bytes payload) {
    Map<String, String> headers = new LinkedHashMap<>(event.headers());
    List<String> binary = words(headers.remove(BASE64));
    List<String> spellings = words(headers.remove(SPELLING));
    List<String> earlier = words(headers.remove(EARLIER));
    boolean isTombstone = headers.remove(KafkaBridge.TOMBSTONE) != null && payload.isEmpty();
    headers.compute(SUBJECT, (name, given) -> event.subject().isEmpty() ? null : event.subject());
    var record =
        new ProducerRecord<>(
            kafkaTopic,
            null,
            timeMs,
            event.key().isEmpty() ? null : toBytes(KEY, event.key(), binary),
            isTombstone ? null : arrayOf(payload));
    for (String hidden : earlier) {
      int colon = hidden.lastIndexOf(':');
      record
          .headers()
          .add(
              hidden.substring(0, Math.max(0, colon)),
              decode(EARLIER, hidden.substring(colon + 1)));
    }
    headers.forEach(
        (name, value) ->
            record.headers().add(withPrefix(name, "ce-", "ce_"), toBytes(name, value, binary)));
    // The name in lower case stays, because consumers may rely on it.
    for (String spelling : spellings) {
      String name = eventNameOf(spelling);
      String value = hasCapitals(spelling) ? headers.remove(name) : null;
      if (value != null) {
        record.headers().add(spelling, toBytes(name, value, binary));
      }
    }
    return record;
  }

  /** Avoids a copy if possible, which is safe because Kafka's producer only reads the array. */
  private static byte[] arrayOf(Bytes bytes) {
    return bytes.size() == bytes.array().length ? bytes.array() : bytes.toArray();
  }

  static Content read(ConsumerRecord<byte[], byte[]> record) {
    Map<String, String> headers = new LinkedHashMap<>();
    Set<String> binary = new LinkedHashSet<>();
    Set<String> spellings = new LinkedHashSet<>();
    boolean hasRepeats = false;
    for (Header header : record.headers()) {
      String name = eventNameOf(header.key());
      if (hasCapitals(header.key())) {
        spellings.add(header.key());
      }
      hasRepeats |= headers.put(name, toText(name, header.value(), binary)) != null;
    }
    if (hasRepeats) {
      headers.compute(EARLIER, (name, old) -> hiddenIn(record.headers().toArray()));
    }
    String key = toText(KEY, record.key(), binary);
    String subject = headers.remove(SUBJECT);
    headers.compute(KafkaBridge.TOMBSTONE, (name, old) -> record.value() == null ? "true" : null);
    headers.compute(BASE64, (name, old) -> binary.isEmpty() ? null : String.join(" ", binary));
    return new Content(
        key, subject, headers, spellings.isEmpty() ? "" : String.join(" ", spellings));
  }

  /** Returns the value of {@link #EARLIER}, or null if each repeat equals the last of its name. */
  private static @Nullable String hiddenIn(Header[] all) {
    Map<String, Header> last = new HashMap<>();
    for (Header header : all) {
      last.put(eventNameOf(header.key()), header);
    }
    var hidden = new StringJoiner(" ");
    for (Header header : all) {
      byte[] value = header.value();
      if (!Arrays.equals(
          value, Objects.requireNonNull(last.get(eventNameOf(header.key()))).value())) {
        hidden.add(
            header.key() + ":" + (value == null ? "" : Base64.getEncoder().encodeToString(value)));
      }
    }
    return hidden.length() == 0 ? null : hidden.toString();
  }

  private static String eventNameOf(String kafkaName) {
    return withPrefix(kafkaName.toLowerCase(Locale.ROOT), "ce_", "ce-");
  }

  private static boolean hasCapitals(String name) {
    return !name.equals(name.toLowerCase(Locale.ROOT));
  }

  static List<String> words(@Nullable String text) {
    return text == null ? List.of() : List.of(text.split(" ", -1));
  }

  /** Converts the prefix of a CloudEvents attribute, which differs between its bindings. */
  private static String withPrefix(String name, String from, String to) {
    return name.startsWith(from) ? to + name.substring(from.length()) : name;
  }

  /**
   * Decodes valid UTF-8. Other bytes are returned in Base64, and the name is added to {@code
   * binary}.
   */
  private static String toText(String name, byte @Nullable [] bytes, Set<String> binary) {
    binary.remove(name); // An earlier header may have had the same name.
    String text = bytes == null ? "" : new String(bytes, UTF_8);
    if (bytes == null || Arrays.equals(text.getBytes(UTF_8), bytes)) {
      return text;
    }
    binary.add(name);
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static byte[] toBytes(String name, String text, List<String> binary) {
    return binary.contains(name) ? decode(name, text) : text.getBytes(UTF_8);
  }

  private static byte[] decode(String name, String base64) {
    try {
      return Base64.getDecoder().decode(base64);
    } catch (IllegalArgumentException e) {
      throw new InvalidRecordException(
          "the record has a value for " + name + ", which is not in Base64", e);
    }
  }
}
