/** Talks to the router, to have ports forwarded. */
@NullMarked
package io.kaiku.traversal.mapping;

import org.jspecify.annotations.NullMarked;
