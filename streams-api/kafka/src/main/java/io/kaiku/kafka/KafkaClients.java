package io.kaiku.kafka;

import io.kaiku.streams.KaikuException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.jspecify.annotations.Nullable;

/**
 * Creates Kafka clients from the user's properties and those that Kaiku needs, and bounds what its
 * consumers read at a time.
 */
final class KafkaClients {
  private static final String MAX_RECORDS = "max.poll.records";

  /**
   * The most records that Kafka's consumer may decompress at a time. Its limits in bytes apply to
   * compressed data, so only this number bounds the heap that a poll needs.
   */
  private static final int RECORDS_PER_POLL = 16;

  /** The decompressed size at which a {@link #read} ends. */
  private static final int BYTES_PER_READ = 4 << 20;

  /** About what the objects of a header take on the heap. */
  private static final int HEADER_OVERHEAD = 64;

  private static final Map<String, String> DEFAULTS =
      Map.of(
          // Each key of a bridge waits for its record, so a delay would lower its rate.
          "linger.ms",
          "0",
          MAX_RECORDS,
          "2048",
          "fetch.max.bytes",
          Integer.toString(8 << 20),
          "isolation.level",
          "read_committed",
          "allow.auto.create.topics",
          "false");

  /** The timeouts are close to those of keepers, and the largest event fits into a request. */
  private static final Map<String, String> DEFAULTS_OF_TOPICS =
      Map.of(
          "default.api.timeout.ms", "10000",
          "request.timeout.ms", "8000",
          "max.block.ms", "10000",
          "delivery.timeout.ms", "30000",
          "metadata.max.age.ms", "10000",
          "max.request.size", Integer.toString(2 << 20),
          "batch.size", Integer.toString(64 << 10));

  private static final String JAAS = "sasl.jaas.config";

  private final Map<String, Object> properties = new HashMap<>(DEFAULTS);
  private final String setting;
  private final String user;

  /** Creates the factory of a bridge. */
  KafkaClients(String group, Map<String, Object> given) {
    this("properties", "the bridge", Map.of(), given);
    require("group.id", group);
  }

  private KafkaClients(
      String setting, String user, Map<String, String> defaults, Map<String, Object> given) {
    this.setting = setting;
    this.user = user;
    properties.putAll(defaults);
    properties.putAll(given);
    require("acks", "all");
    require("enable.idempotence", "true");
    require("enable.auto.commit", "false");
    require("auto.offset.reset", "none");
    if (given.containsKey("transactional.id")) {
      throw misconfigured(user + " uses no transactions", "remove transactional.id");
    }
    if (!given.containsKey("bootstrap.servers")) {
      throw misconfigured(user + " has no Kafka broker", "set bootstrap.servers");
    }
  }

  /** Returns the factory for topics on Kafka, whose properties come from a setting. */
  static KafkaClients forTopics(String setting, Map<String, Object> given) {
    var clients = new KafkaClients(setting, "a durable topic", DEFAULTS_OF_TOPICS, given);
    for (String key : List.of("group.id", "group.instance.id")) {
      if (given.containsKey(key)) {
        throw clients.misconfigured("Kaiku names the groups and their members", "remove " + key);
      }
    }
    if (given.containsKey("partitioner.class")
        || clients.get("partitioner.ignore.keys", "").equalsIgnoreCase("true")) {
      throw clients.misconfigured(
          "the events of a key must share a partition",
          "remove partitioner.class and partitioner.ignore.keys");
    }
    ProducerConfig producer = clients.checked(clients::producerConfig);
    long requestMs = producer.getInt("request.timeout.ms");
    clients.raise("default.api.timeout.ms", requestMs, given);
    clients.raise("delivery.timeout.ms", requestMs + producer.getLong("linger.ms"), given);
    return clients;
  }

  /** Kafka's clients do not start if a timeout is shorter than the requests that it includes. */
  private void raise(String key, long minMs, Map<String, Object> given) {
    if (checked(() -> (long) ConfigDef.parseType(key, get(key, ""), ConfigDef.Type.LONG)) < minMs) {
      if (given.containsKey(key)) {
        throw misconfigured(key + " is shorter than a request", "raise it to " + minMs);
      }
      properties.put(key, Long.toString(minMs));
    }
  }

  private void require(String key, String value) {
    Object given = properties.put(key, value);
    if (given != null && !given.toString().strip().equalsIgnoreCase(value)) {
      throw misconfigured(
          user + " needs the Kafka property " + key + "=" + value, "remove the other value");
    }
  }

  IsolationLevel isolationLevel() {
    return IsolationLevel.valueOf(get("isolation.level", "").toUpperCase(Locale.ROOT));
  }

  /** Returns a property, or a fallback if it is not set. */
  String get(String key, String fallback) {
    return properties.getOrDefault(key, fallback).toString().strip();
  }

  Producer<byte[], byte[]> producer() {
    return new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
  }

  /** Parses the properties of a producer without starting one. */
  private ProducerConfig producerConfig() {
    Map<String, Object> all = new HashMap<>(properties);
    all.put("key.serializer", ByteArraySerializer.class);
    all.put("value.serializer", ByteArraySerializer.class);
    return new ProducerConfig(all);
  }

  Consumer<byte[], byte[]> consumer() {
    return consumer(Map.of());
  }

  Consumer<byte[], byte[]> consumer(Map<String, String> overrides) {
    Map<String, Object> all = new HashMap<>(properties);
    all.put(MAX_RECORDS, Math.min(RECORDS_PER_POLL, recordsPerRead()));
    all.putAll(overrides);
    return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /**
   * Polls a consumer until it has no more records at hand, or has returned about {@code
   * max.poll.records} records or {@link #BYTES_PER_READ} bytes. Each poll can throw or rebalance,
   * also after the sink has received records.
   *
   * @param timeout how long the first poll waits
   * @param sink receives the records of each poll, and returns whether it has room for more
   * @return whether the position in any partition has advanced
   */
  boolean read(
      Consumer<byte[], byte[]> consumer,
      Duration timeout,
      Predicate<ConsumerRecords<byte[], byte[]>> sink) {
    int recordsLeft = recordsPerRead();
    long bytesLeft = BYTES_PER_READ;
    for (boolean isFirst = true; ; isFirst = false) {
      ConsumerRecords<byte[], byte[]> records = consumer.poll(isFirst ? timeout : Duration.ZERO);
      if (records.isEmpty() && records.nextOffsets().isEmpty()) {
        return !isFirst;
      }
      recordsLeft -= records.count();
      for (ConsumerRecord<byte[], byte[]> record : records) {
        bytesLeft -= sizeOf(record);
      }
      if (!sink.test(records)
          || records.count() < RECORDS_PER_POLL
          || recordsLeft < RECORDS_PER_POLL
          || bytesLeft <= 0) {
        return true;
      }
    }
  }

  private int recordsPerRead() {
    return (int) ConfigDef.parseType(MAX_RECORDS, get(MAX_RECORDS, ""), ConfigDef.Type.INT);
  }

  private static long sizeOf(ConsumerRecord<byte[], byte[]> record) {
    long bytes = lengthOf(record.key()) + lengthOf(record.value());
    for (Header header : record.headers()) {
      bytes += lengthOf(header.value()) + header.key().length() + HEADER_OVERHEAD;
    }
    return bytes;
  }

  private static long lengthOf(byte @Nullable [] bytes) {
    return bytes == null ? 0 : bytes.length;
  }

  Admin admin() {
    return Admin.create(properties);
  }

  /**
   * Creates the first client of its kind, and reports a failure as one of the properties. The
   * exception has no cause, because Kafka's JAAS parser quotes the words of a malformed password.
   */
  <T> T checked(Supplier<T> client) {
    try {
      return client.get();
    } catch (KafkaException e) {
      Throwable cause = e;
      while (cause.getCause() != null) {
        cause = cause.getCause();
      }
      boolean mayQuoteSecret =
          properties.containsKey(JAAS)
              && Arrays.stream(cause.getStackTrace())
                  .anyMatch(frame -> frame.getClassName().contains(".Jaas"));
      throw misconfigured(
          "the Kafka client cannot start: " + (mayQuoteSecret ? JAAS + " is malformed" : cause),
          "correct the Kafka properties");
    }
  }

  private KaikuException misconfigured(String problem, String remedy) {
    return new KaikuException.Misconfigured(setting, problem, remedy);
  }
}
