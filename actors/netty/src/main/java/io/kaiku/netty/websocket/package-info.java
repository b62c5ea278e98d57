/**
 * WebSocket and secure WebSocket encapsulation of TCP connections.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.websocket;
