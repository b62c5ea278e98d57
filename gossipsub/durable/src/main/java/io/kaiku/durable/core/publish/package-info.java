/**
 * The publisher of a durable topic, as a pure state machine.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.publish;

import org.jspecify.annotations.NullMarked;
