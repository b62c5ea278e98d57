/**
 * The state machines and codecs of identify, identify/push and ping.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.identify.core;

import org.jspecify.annotations.NullMarked;
