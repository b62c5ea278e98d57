/**
 * Ownership and membership: leaders, the owners of keys, and the replicas of a service. Start at
 * {@code EventBus.lead}, {@code EventBus.ownKeys} and {@code EventBus.replicas}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.streams.cluster;

import org.jspecify.annotations.NullMarked;
