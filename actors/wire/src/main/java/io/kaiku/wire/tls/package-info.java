/**
 * The certificate by which a peer proves its PeerId in TLS and QUIC (specs: tls).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.tls;

import org.jspecify.annotations.NullMarked;
