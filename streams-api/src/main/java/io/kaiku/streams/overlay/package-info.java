/**
 * Monitoring of the whole network from any of its peers.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.streams.overlay;

import org.jspecify.annotations.NullMarked;
