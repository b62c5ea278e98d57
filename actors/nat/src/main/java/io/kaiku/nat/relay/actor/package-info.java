/**
 * Relays: a peer that leads others to one another, and peers that are reached through it.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.relay.actor;

import org.jspecify.annotations.NullMarked;
