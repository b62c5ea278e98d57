/**
 * The actors of hole punching.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.dcutr.actor;

import org.jspecify.annotations.NullMarked;
