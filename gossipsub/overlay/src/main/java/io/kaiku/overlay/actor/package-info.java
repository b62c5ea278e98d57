/**
 * The module that routes status reports to the watchers.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.overlay.actor;

import org.jspecify.annotations.NullMarked;
