/**
 * Parsing, merging and reloading of settings and addresses.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal;

import org.jspecify.annotations.NullMarked;
