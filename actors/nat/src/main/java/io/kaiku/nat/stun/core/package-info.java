/**
 * The rules and rate limits of the STUN service.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.stun.core;

import org.jspecify.annotations.NullMarked;
