/**
 * Overlay monitoring: lets any peer see the whole network without a central collector.
 *
 * <p>All peers join the gossipsub topic {@code kaiku.overlay}, which carries nothing until a peer
 * watches. A watcher announces itself there, members then send it status reports, and the watcher
 * aggregates them. {@link io.kaiku.overlay.OverlayService} runs the protocol, and the API class
 * {@code OverlayMonitor} is its facade.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.overlay;

import org.jspecify.annotations.NullMarked;
