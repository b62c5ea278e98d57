/**
 * The peer-level API, whose entry point is {@link io.kaiku.streams.Peer}. For typed events, start
 * with {@link io.kaiku.streams.bus.EventBus}.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.streams;

import org.jspecify.annotations.NullMarked;
