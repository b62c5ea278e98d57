/**
 * The module and the multicast sockets that run mDNS discovery in a peer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.mdns.actor;

import org.jspecify.annotations.NullMarked;
