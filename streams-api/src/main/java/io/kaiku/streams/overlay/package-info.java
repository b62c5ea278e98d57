/**
 * Monitoring of the whole network from any of its peers.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.streams.overlay;

import org.jspecify.annotations.NullMarked;
