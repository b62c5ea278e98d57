/**
 * Multiaddrs, the self-describing network addresses of libp2p (multiformats: multiaddr), and IP
 * prefixes.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kernel.addr;

import org.jspecify.annotations.NullMarked;
