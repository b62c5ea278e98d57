/**
 * Runs the state machines of telemetry in supervised actors.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.telemetry.actor;

import org.jspecify.annotations.NullMarked;
