/**
 * Calls the admission and accounting hooks, and enforces grants and the rates of the classes of
 * service.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.shaping;

import org.jspecify.annotations.NullMarked;
