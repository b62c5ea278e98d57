/**
 * The contract between a peer and the protocols that it runs.
 *
 * <p>A protocol has three parts. Its {@link io.kaiku.kernel.machine.Machine} holds the logic and
 * does no I/O. Its {@link io.kaiku.node.protocol.Carrier} sends and receives the state machine's
 * messages on substreams. Its {@link io.kaiku.node.protocol.ProtocolModule} registers both with the
 * peer, which runs them in a supervised {@link io.kaiku.node.protocol.MachineActor}. To write a
 * protocol, start with {@link io.kaiku.node.protocol.MachineModule}.
 *
 * <p>An <em>incarnation</em> is one run of an actor, from its start or restart until it fails or
 * stops. State machines and carriers are created for each incarnation. Modules, and everything in
 * the {@link io.kaiku.node.protocol.ProtocolContext}, live as long as the peer.
 *
 * <p><b>Partly API:</b> {@code Alarms}, {@code Carrier}, {@code CarrierEvent}, {@code Children},
 * {@code MachineActor}, {@code MachineModule}, {@code MachineShell}, {@code Notes}, {@code
 * PeerFeed}, {@code PeerState}, {@code Peerbook}, {@code ProtocolContext}, {@code ProtocolModule},
 * {@code Registration}, {@code Tools}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.protocol;
