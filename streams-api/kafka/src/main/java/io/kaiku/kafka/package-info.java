/**
 * A bridge between a durable topic and a Kafka topic. Start at {@link io.kaiku.kafka.KafkaBridge}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kafka;

import org.jspecify.annotations.NullMarked;
