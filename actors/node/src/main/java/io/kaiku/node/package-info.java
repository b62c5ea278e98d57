/**
 * The supervision tree of a peer: connection and protocol shells, metrics, configuration.
 *
 * <p><b>Partly API:</b> {@code AnchoredClock}, {@code Membership}, {@code PeerConfig}, {@code
 * PeerHandle}, {@code PeerSettings}, {@code Slot}, {@code SwarmConfig}, {@code TransportFactory}.
 * All other types are internal.
 */
@NullMarked
package io.kaiku.node;

import org.jspecify.annotations.NullMarked;
