/**
 * Multiaddrs, the self-describing network addresses of libp2p (multiformats: multiaddr), and IP
 * prefixes.
 *
 * <p><b>Partly API:</b> {@code AddressScope}, {@code Component}, {@code IpPrefix}, {@code
 * Multiaddr}, {@code Protocol}. All other types are internal.
 */
@NullMarked
package io.kaiku.kernel.addr;

import org.jspecify.annotations.NullMarked;
