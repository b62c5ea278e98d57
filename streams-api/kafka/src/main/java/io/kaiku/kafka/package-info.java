/**
 * A bridge between a durable topic and a Kafka topic. Start at {@link io.kaiku.kafka.KafkaBridge}.
 *
 * <p><b>Partly API:</b> {@code KafkaBridge}, {@code KafkaBridgeBuilder}. All other types are
 * internal.
 */
@NullMarked
package io.kaiku.kafka;

import org.jspecify.annotations.NullMarked;
