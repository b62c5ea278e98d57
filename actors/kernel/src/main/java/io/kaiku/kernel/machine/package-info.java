/**
 * The interface between a protocol's state machine and the actor or simulator that runs it. Start
 * with {@link io.kaiku.kernel.machine.Machine}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.kernel.machine;

import org.jspecify.annotations.NullMarked;
