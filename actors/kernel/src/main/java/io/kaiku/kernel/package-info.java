/**
 * The types that all of Kaiku shares: peer IDs, keys, multiaddrs, signed envelopes, and the state
 * machine and transport interfaces. This module performs no network I/O and uses no threads or
 * clocks.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel;

import org.jspecify.annotations.NullMarked;
