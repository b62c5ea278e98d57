/**
 * The address detection actor and its STUN clients.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.address.actor;

import org.jspecify.annotations.NullMarked;
