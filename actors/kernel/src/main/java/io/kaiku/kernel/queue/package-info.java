/**
 * The queue between a source of events and the handler of a consumer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.queue;

import org.jspecify.annotations.NullMarked;
