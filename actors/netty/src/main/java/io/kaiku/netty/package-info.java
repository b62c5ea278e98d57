/**
 * The TCP, WebSocket, QUIC and in-memory transports, built on Netty. No other module imports {@code
 * io.netty.channel}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.netty;

import org.jspecify.annotations.NullMarked;
