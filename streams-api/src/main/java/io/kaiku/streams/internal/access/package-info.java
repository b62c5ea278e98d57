/**
 * Access to the private parts of a {@code Peer} and of codecs, for the layers that use them.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.access;

import org.jspecify.annotations.NullMarked;
