/**
 * The hole punching actor, which has a child for each attempt.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.dcutr.actor;

import org.jspecify.annotations.NullMarked;
