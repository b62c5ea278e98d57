/**
 * Multiaddresses (multiformats: multiaddr).
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kernel.addr;

import org.jspecify.annotations.NullMarked;
