/**
 * The state machine and codec of mDNS discovery (libp2p specs, discovery/mdns.md).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.mdns.core;

import org.jspecify.annotations.NullMarked;
