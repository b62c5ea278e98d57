/**
 * NAT traversal: address detection, port mapping, AutoNAT, circuit relay and hole punching. {@link
 * io.kaiku.nat.NatTraversal} is the entry point. Each protocol has a package {@code core} with its
 * state machines and codecs, and a package {@code actor} that connects them to the network. The
 * types that the API returns are in {@code io.kaiku.reach}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat;

import org.jspecify.annotations.NullMarked;
