/**
 * Relays: what is said to them, whom they lead to whom, and how we stay reachable through them.
 *
 * <p><b>Partly API:</b> {@code RelayService.Load}. All other types are internal.
 */
@NullMarked
package io.kaiku.reach.relay;

import org.jspecify.annotations.NullMarked;
