/**
 * Access to the private parts of a {@code Peer}, for the layers that are built on it.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.access;

import org.jspecify.annotations.NullMarked;
