/**
 * The members of subscriptions and the replays of a durable topic, as pure state machines.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.durable.core.consume;

import org.jspecify.annotations.NullMarked;
