/**
 * The actors {@code autonat/client} and {@code autonat/server}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.autonat.actor;

import org.jspecify.annotations.NullMarked;
