/**
 * The actors of hole punching.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.traversal.dcutr;

import org.jspecify.annotations.NullMarked;
