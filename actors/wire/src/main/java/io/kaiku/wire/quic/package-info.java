/**
 * What must be said in QUIC before there is a connection (RFC 9000, RFC 9001).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.quic;

import org.jspecify.annotations.NullMarked;
