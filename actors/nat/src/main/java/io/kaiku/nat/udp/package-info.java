/**
 * Blocking requests over plain UDP, for routers and STUN servers.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.udp;

import org.jspecify.annotations.NullMarked;
