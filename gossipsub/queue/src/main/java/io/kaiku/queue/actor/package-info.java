/**
 * Supervises the actors of the members of queue groups.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.queue.actor;

import org.jspecify.annotations.NullMarked;
