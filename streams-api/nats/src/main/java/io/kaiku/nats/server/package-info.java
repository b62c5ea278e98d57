/**
 * Maps the commands of NATS clients to topics, queue groups, calls and subscriptions. All its state
 * belongs to one event loop, unless a class says otherwise.
 *
 * <p>Each layer uses only the earlier ones: {@code Context}; clients and their subscribers; links
 * and requests; topics and streams; consumers; the JetStream API; the routing of the clients'
 * commands; and {@code Gateway}, which creates them all.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nats.server;

import org.jspecify.annotations.NullMarked;
