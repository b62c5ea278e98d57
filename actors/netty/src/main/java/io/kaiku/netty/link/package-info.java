/**
 * Carries the packets of QUIC over a serial device or a pair of streams.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.netty.link;

import org.jspecify.annotations.NullMarked;
