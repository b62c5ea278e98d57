/**
 * Starts, configures and supervises a peer. {@link io.kaiku.node.PeerSettings} describes a peer,
 * and {@link io.kaiku.node.PeerHandle} gives access to one that is running.
 *
 * <p><b>Partly API:</b> {@code Membership}, {@code PeerConfig}, {@code PeerHandle}, {@code
 * PeerSettings}, {@code Slot}, {@code SwarmConfig}, {@code TransportFactory}. All other types are
 * internal.
 */
@NullMarked
package io.kaiku.node;

import org.jspecify.annotations.NullMarked;
