/**
 * The threads and timers that call the handler of a consumer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.consumer;

import org.jspecify.annotations.NullMarked;
