/**
 * Codecs that convert typed events to and from bytes.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams.codec;

import org.jspecify.annotations.NullMarked;
