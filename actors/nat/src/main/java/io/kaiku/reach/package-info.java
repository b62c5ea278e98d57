/**
 * The values that describe how a peer is reached from outside its NAT. This package and its
 * subpackages hold only released types; the protocols are in {@code io.kaiku.nat}.
 *
 * <p><b>Partly API:</b> {@code Port}. All other types are internal.
 */
@NullMarked
package io.kaiku.reach;

import org.jspecify.annotations.NullMarked;
