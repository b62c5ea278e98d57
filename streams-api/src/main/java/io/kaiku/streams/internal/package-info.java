/**
 * Parsing of addresses and settings, which the API packages share.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal;

import org.jspecify.annotations.NullMarked;
