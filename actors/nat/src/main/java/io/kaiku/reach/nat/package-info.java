/**
 * NAT types (RFC 4787), and the STUN tests that identify them (RFC 5780).
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.reach.nat;

import org.jspecify.annotations.NullMarked;
