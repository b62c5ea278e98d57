/**
 * The access of the command line to event stores and keeper groups.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.store;

import org.jspecify.annotations.NullMarked;
