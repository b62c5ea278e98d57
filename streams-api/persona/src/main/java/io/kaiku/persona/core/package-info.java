/**
 * Cards, offers, sealed messages and the state machine that signals calls. Pure.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.persona.core;

import org.jspecify.annotations.NullMarked;
