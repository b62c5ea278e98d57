/**
 * The transport implementations: listening, dialing, and conversion between multiaddrs and socket
 * addresses.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.socket;
