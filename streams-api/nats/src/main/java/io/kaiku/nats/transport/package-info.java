/**
 * The sockets of the gateway: TCP, TLS and WebSocket on one event loop.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nats.transport;

import org.jspecify.annotations.NullMarked;
