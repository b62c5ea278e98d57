/**
 * Talks to the router, to have ports forwarded.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.portmap.actor;

import org.jspecify.annotations.NullMarked;
