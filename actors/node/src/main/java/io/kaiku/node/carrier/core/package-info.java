/**
 * The pure logic of a long-lived message stream to a peer: acknowledgements, retransmission and
 * recovery from failures.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.node.carrier.core;
