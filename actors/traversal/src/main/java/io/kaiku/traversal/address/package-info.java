/**
 * Finds out what this peer looks like from outside.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.traversal.address;

import org.jspecify.annotations.NullMarked;
