/**
 * The values that describe how a peer is reached from outside its NAT. This package and its
 * subpackages hold only released types; the protocols are in {@code io.kaiku.nat}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.reach;

import org.jspecify.annotations.NullMarked;
