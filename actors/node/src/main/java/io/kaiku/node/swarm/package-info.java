/**
 * The connections, listeners and peerstore of a local peer: what go-libp2p calls the host.
 *
 * <p>State is kept in thread-safe objects that live as long as the peer. Actors hold only work in
 * progress, such as dials, so any of them can be restarted without losing a connection. Connections
 * are admitted and inbound substreams dispatched on the event loops of the transports, without an
 * actor.
 *
 * <p><b>Partly API:</b> {@code LocalPeer}, {@code Swarm}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.swarm;
