/**
 * A brokerless event bus with typed topics. Its entry point is {@link
 * io.kaiku.streams.bus.EventBus}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams.bus;

import org.jspecify.annotations.NullMarked;
