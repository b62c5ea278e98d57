/**
 * The only internal package of this module that the optional modules and the command may use.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.spi;

import org.jspecify.annotations.NullMarked;
