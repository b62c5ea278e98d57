/**
 * Queue groups, which share the live events of a topic among their members. {@link
 * io.kaiku.queue.QueueGroup} is the entry point.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.queue;

import org.jspecify.annotations.NullMarked;
