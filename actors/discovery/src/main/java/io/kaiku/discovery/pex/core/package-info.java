/**
 * The state machine and codec of Kaiku's peer exchange protocol, {@code /kaiku/peers/1.0.0}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.pex.core;

import org.jspecify.annotations.NullMarked;
