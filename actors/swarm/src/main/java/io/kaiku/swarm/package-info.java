/**
 * Peerstore, dial ranking, connection table, limits and gater. Pure.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.swarm;

import org.jspecify.annotations.NullMarked;
