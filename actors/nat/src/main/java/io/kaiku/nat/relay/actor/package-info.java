/**
 * The actors {@code relay/client} and {@code relay/service}, and the circuit transport.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.relay.actor;

import org.jspecify.annotations.NullMarked;
