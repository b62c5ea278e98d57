/**
 * Runs the service directory as an actor.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.services.actor;

import org.jspecify.annotations.NullMarked;
