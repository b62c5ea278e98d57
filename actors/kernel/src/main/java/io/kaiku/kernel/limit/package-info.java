/**
 * Rate limiters that take the current time as an argument, back-off, and saturating arithmetic.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.limit;

import org.jspecify.annotations.NullMarked;
