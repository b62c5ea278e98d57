/**
 * WebSockets between a TCP connection and what speaks on it.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.websocket;
