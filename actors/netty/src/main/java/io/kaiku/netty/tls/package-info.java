/**
 * The libp2p TLS 1.3 security protocol, on BoringSSL.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@org.jspecify.annotations.NullMarked
package io.kaiku.netty.tls;
