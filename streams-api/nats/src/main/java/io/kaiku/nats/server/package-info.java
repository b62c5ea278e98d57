/**
 * Maps the commands of NATS clients to topics, queue groups, calls and subscriptions. All its state
 * belongs to one event loop, unless a class says otherwise.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nats.server;

import org.jspecify.annotations.NullMarked;
