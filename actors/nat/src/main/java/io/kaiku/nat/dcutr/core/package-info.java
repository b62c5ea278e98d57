/**
 * The state machines and the codec of hole punching: Direct Connection Upgrade through Relay
 * (libp2p specs: relay/DCUtR.md).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.dcutr.core;

import org.jspecify.annotations.NullMarked;
