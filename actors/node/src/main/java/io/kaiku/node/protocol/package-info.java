/**
 * What a protocol needs to live in a peer: a {@link io.kaiku.node.protocol.ProtocolModule} brings
 * it, its {@link io.kaiku.node.protocol.ProtocolContext} connects it, a {@link
 * io.kaiku.node.protocol.MachineActor} runs its machine.
 *
 * <p><b>Partly API:</b> {@code Alarms}, {@code Carrier}, {@code CarrierEvent}, {@code Children},
 * {@code MachineActor}, {@code MachineModule}, {@code MachineShell}, {@code Notes}, {@code
 * PeerFeed}, {@code PeerState}, {@code ProtocolContext}, {@code ProtocolModule}, {@code
 * Registration}, {@code Tools}. All other types are internal.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.protocol;
