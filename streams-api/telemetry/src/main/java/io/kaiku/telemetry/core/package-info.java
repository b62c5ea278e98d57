/**
 * Tasks, sealed reports, noise, and the state machines of the reporter and the aggregators. Pure.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.telemetry.core;

import org.jspecify.annotations.NullMarked;
