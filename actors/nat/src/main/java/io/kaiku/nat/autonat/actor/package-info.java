/**
 * Having others find out where they reach us, and doing the same for them.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.autonat.actor;

import org.jspecify.annotations.NullMarked;
