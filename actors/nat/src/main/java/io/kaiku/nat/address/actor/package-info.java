/**
 * Finds out what this peer looks like from outside.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.address.actor;

import org.jspecify.annotations.NullMarked;
