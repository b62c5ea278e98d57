/**
 * Personas: long-lived identities that disclose their address only to the callers they choose.
 * Start at {@link io.kaiku.persona.Persona}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.persona;

import org.jspecify.annotations.NullMarked;
