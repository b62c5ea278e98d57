/**
 * From where this peer can be reached. Pure.
 *
 * <p>Today: {@link io.kaiku.nat.address.core.ObservedAddresses}, what other peers see us as, and
 * {@code relay}. Here will live, each a machine of its own: AutoNAT v1 and v2, hole punching
 * (DCUtR), port mappings (UPnP, NAT-PMP, PCP), and the beliefs about reachability that they feed.
 *
 * <p><b>Partly API:</b> {@code Port}. All other types are internal.
 */
@NullMarked
package io.kaiku.reach;

import org.jspecify.annotations.NullMarked;
