/**
 * QUIC packets that are sent before a connection exists (RFC 9000, RFC 9001).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.quic;

import org.jspecify.annotations.NullMarked;
