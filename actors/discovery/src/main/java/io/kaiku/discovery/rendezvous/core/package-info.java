/**
 * The state machine and codec of the rendezvous protocol (libp2p specs, rendezvous/README.md).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.rendezvous.core;

import org.jspecify.annotations.NullMarked;
