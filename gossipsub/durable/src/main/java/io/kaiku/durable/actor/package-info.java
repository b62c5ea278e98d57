/**
 * Runs the keepers and the clients of durable topics as actors.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.actor;

import org.jspecify.annotations.NullMarked;
