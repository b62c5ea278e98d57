/**
 * Pekko stages over {@link java.util.concurrent.Flow}, without a mailbox for each element.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.flow;

import org.jspecify.annotations.NullMarked;
