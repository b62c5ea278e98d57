/**
 * The points at which the bus times its operations and reports them to an observer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.observe;

import org.jspecify.annotations.NullMarked;
