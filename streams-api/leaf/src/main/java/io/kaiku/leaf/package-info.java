/**
 * A client for small devices that sleep. Start at {@link io.kaiku.leaf.Leaf}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.leaf;

import org.jspecify.annotations.NullMarked;
