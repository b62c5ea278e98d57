/**
 * Relays: a peer that leads others to one another, and peers that are reached through it.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.traversal.relay;

import org.jspecify.annotations.NullMarked;
