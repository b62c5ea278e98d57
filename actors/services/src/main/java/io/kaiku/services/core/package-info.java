/**
 * The state machines and wire formats of the service directory and of calls.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.services.core;

import org.jspecify.annotations.NullMarked;
