/**
 * The values that describe how a peer is reached from outside its NAT. This package and its
 * subpackages hold only released types; the protocols are in {@code io.kaiku.nat}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.reach;

import org.jspecify.annotations.NullMarked;
