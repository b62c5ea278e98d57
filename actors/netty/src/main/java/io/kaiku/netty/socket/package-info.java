/**
 * Transports over channels: listening, dialing, and the addresses of TCP and of memory.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.socket;
