/** Finds out what this peer looks like from outside. */
@NullMarked
package io.kaiku.traversal.address;

import org.jspecify.annotations.NullMarked;
