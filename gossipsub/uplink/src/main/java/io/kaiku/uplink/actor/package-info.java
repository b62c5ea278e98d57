/**
 * The modules that run the two sides of the uplink protocol in a peer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.uplink.actor;

import org.jspecify.annotations.NullMarked;
