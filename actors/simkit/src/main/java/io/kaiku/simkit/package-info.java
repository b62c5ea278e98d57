/**
 * A deterministic network simulator for protocol state machines, with virtual time, latency, loss
 * and partitions. Start with {@link io.kaiku.simkit.SimNetwork}.
 *
 * <p><b>Partly API:</b> {@code Latency}, {@code Loss}, {@code SimNetwork}, {@code SimPeer}, {@code
 * Topology}. All other types are internal.
 */
@NullMarked
package io.kaiku.simkit;

import org.jspecify.annotations.NullMarked;
