/**
 * Stores durable topics in Kafka, as the settings {@code kaiku.durable.topic.kafka} select, and
 * bridges a topic at keepers to a Kafka topic with {@link io.kaiku.kafka.KafkaBridge}.
 *
 * <p><b>Partly API:</b> {@code KafkaBridge}, {@code KafkaBridgeBuilder}. All other types are
 * internal.
 */
@NullMarked
package io.kaiku.kafka;

import org.jspecify.annotations.NullMarked;
