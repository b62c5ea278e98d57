/**
 * The peerstore, the dialer, resource limits and the connection gater. This module is pure: it uses
 * no clock, thread or I/O.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.swarm;

import org.jspecify.annotations.NullMarked;
