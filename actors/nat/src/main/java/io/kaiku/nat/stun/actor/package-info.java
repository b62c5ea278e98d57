/**
 * The actor that attaches the STUN service to the QUIC ports.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.stun.actor;

import org.jspecify.annotations.NullMarked;
