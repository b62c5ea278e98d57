/**
 * The state machine of a member of a queue group, and the wire format of its status.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.queue.core;

import org.jspecify.annotations.NullMarked;
