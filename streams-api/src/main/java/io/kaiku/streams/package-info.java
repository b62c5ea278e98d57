/**
 * The peer-level API, whose entry point is {@link io.kaiku.streams.Peer}. For typed events, start
 * with {@link io.kaiku.streams.bus.EventBus}.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams;

import org.jspecify.annotations.NullMarked;
