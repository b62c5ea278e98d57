/**
 * The state machines and the codec of circuit relay v2 (libp2p specs: relay/circuit-v2.md).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.relay.core;

import org.jspecify.annotations.NullMarked;
