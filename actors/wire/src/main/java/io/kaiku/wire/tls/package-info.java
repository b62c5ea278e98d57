/**
 * The certificate that authenticates a peer in TLS and QUIC (libp2p specs: tls).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.tls;

import org.jspecify.annotations.NullMarked;
