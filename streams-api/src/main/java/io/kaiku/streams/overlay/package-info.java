/**
 * The whole overlay, as its members tell one another of themselves.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams.overlay;

import org.jspecify.annotations.NullMarked;
