/**
 * Adapters between futures, {@link java.util.concurrent.Flow} and Pekko Streams.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.flow;

import org.jspecify.annotations.NullMarked;
