/**
 * The traffic scheduler.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.shaping.core;

import org.jspecify.annotations.NullMarked;
