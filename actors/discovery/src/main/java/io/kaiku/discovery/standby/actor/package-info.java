/**
 * Runs self-healing in a peer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.standby.actor;

import org.jspecify.annotations.NullMarked;
