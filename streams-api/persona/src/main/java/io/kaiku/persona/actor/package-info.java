/**
 * Runs the signalling state machine in a supervised actor.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.persona.actor;

import org.jspecify.annotations.NullMarked;
