/**
 * The life cycle of one connection on its event loop: upgrade, multiplexing and substream
 * negotiation.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.connection;
