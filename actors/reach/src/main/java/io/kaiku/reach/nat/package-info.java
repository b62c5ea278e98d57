/** Kinds of NATs, and STUN, by which they are told apart. */
@NullMarked
package io.kaiku.reach.nat;

import org.jspecify.annotations.NullMarked;
