/**
 * The port mapping state machine, and the codecs of PCP, NAT-PMP and UPnP-IGD.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.portmap.core;

import org.jspecify.annotations.NullMarked;
