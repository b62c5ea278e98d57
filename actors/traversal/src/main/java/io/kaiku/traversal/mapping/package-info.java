/**
 * Talks to the router, to have ports forwarded.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.traversal.mapping;

import org.jspecify.annotations.NullMarked;
