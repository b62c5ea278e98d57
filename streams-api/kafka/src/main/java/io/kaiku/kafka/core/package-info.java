/**
 * The pure logic of a subscription's member on Kafka.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kafka.core;

import org.jspecify.annotations.NullMarked;
