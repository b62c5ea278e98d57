/**
 * The module that runs the rendezvous client and server in a peer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.rendezvous.actor;

import org.jspecify.annotations.NullMarked;
