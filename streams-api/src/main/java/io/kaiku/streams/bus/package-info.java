/**
 * Typed events for services that need not know about peers.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams.bus;

import org.jspecify.annotations.NullMarked;
