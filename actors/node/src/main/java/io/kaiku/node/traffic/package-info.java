/**
 * The classes of service, and the hooks through which an application admits and accounts for the
 * traffic that its peer sends for other peers.
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.node.traffic;

import org.jspecify.annotations.NullMarked;
