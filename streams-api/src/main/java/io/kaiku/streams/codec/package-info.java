/**
 * Codecs that convert typed events to and from bytes.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.streams.codec;

import org.jspecify.annotations.NullMarked;
