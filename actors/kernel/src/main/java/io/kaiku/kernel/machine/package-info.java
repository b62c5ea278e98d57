/**
 * The interface between a protocol's state machine and the actor or simulator that runs it. Start
 * with {@link io.kaiku.kernel.machine.Machine}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kernel.machine;

import org.jspecify.annotations.NullMarked;
