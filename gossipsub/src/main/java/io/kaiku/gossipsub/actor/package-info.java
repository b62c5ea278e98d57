/**
 * The gossipsub actor, and the thread-safe API that connects applications to it.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.gossipsub.actor;

import org.jspecify.annotations.NullMarked;
