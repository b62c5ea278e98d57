/**
 * A deterministic world for protocol cores: virtual time, links, loss, seeds. Pure.
 *
 * <p><b>Partly API:</b> {@code Latency}, {@code Loss}, {@code SimNetwork}, {@code SimPeer}, {@code
 * Topology}. All other types are internal.
 */
@NullMarked
package io.kaiku.simkit;

import org.jspecify.annotations.NullMarked;
