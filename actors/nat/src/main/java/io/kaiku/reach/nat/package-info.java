/**
 * NAT types (RFC 4787), and the STUN tests that identify them (RFC 5780).
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.reach.nat;

import org.jspecify.annotations.NullMarked;
