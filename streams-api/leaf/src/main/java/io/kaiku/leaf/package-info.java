/**
 * A client for small devices that sleep. Start at {@link io.kaiku.leaf.Leaf}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.leaf;

import org.jspecify.annotations.NullMarked;
