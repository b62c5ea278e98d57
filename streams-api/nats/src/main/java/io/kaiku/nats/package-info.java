/**
 * A gateway through which NATS clients in any language use an event bus. Its entry point is {@link
 * io.kaiku.nats.NatsGateway}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.nats;

import org.jspecify.annotations.NullMarked;
