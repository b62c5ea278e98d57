package io.kaiku.spring;

import io.kaiku.streams.bus.Meta;

/**
 * The bean that publishes an event to a durable topic if and only if the current Spring transaction
 * commits. It needs {@code spring-jdbc} and PostgreSQL, and serves the topics in {@code
 * kaiku.bus.durable.outbox}. Thread-safe.
 *
 * @see io.kaiku.streams.bus.JdbcOutbox
 */
public interface KaikuOutbox {
  /** Adds an event like {@link #add(String, Object, Meta)}, without a key. */
  default String add(String topic, Object event) {
    return add(topic, event, Meta.none());
  }

  /**
   * Encodes an event with the {@link CodecResolver}, and writes it in the current transaction. It
   * needs no keeper. A failure is unchecked, so it rolls the transaction back.
   *
   * @return the ID of the event
   * @throws io.kaiku.streams.KaikuException if the topic is not listed, no transaction of the
   *     application's {@code DataSource} is active, or the event cannot be published
   */
  String add(String topic, Object event, Meta meta);
}
