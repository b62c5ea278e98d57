/**
 * Kinds of NATs, and STUN, by which they are told apart.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.reach.nat;

import org.jspecify.annotations.NullMarked;
