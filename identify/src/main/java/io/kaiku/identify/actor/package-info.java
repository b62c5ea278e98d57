/**
 * identify, identify/push and ping.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.identify.actor;

import org.jspecify.annotations.NullMarked;
