/**
 * A gateway through which NATS clients in any language use an event bus. Its entry point is {@link
 * io.kaiku.nats.NatsGateway}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.nats;

import org.jspecify.annotations.NullMarked;
