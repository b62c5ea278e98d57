/**
 * The Yamux stream multiplexer, as a state machine without I/O.
 *
 * <p>The entry point is {@link io.kaiku.wire.yamux.YamuxSession}. It implements the libp2p
 * specification "yamux", including the reset error codes from pull request 622.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.yamux;

import org.jspecify.annotations.NullMarked;
