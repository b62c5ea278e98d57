/**
 * The module that runs peer exchange in a peer, and the directory of the peers that it has learned.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.pex.actor;

import org.jspecify.annotations.NullMarked;
