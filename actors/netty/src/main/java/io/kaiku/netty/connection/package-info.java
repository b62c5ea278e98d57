/**
 * A connection on one event loop, from the raw channel to negotiated substreams.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.connection;
