/**
 * Personas: long-lived identities that disclose their address only to the callers they choose.
 * Start at {@link io.kaiku.persona.Persona}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.persona;

import org.jspecify.annotations.NullMarked;
