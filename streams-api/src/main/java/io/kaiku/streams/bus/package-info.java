/**
 * A brokerless event bus with typed topics. Its entry point is {@link
 * io.kaiku.streams.bus.EventBus}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.streams.bus;

import org.jspecify.annotations.NullMarked;
