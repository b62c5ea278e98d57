/**
 * The classes of service, and the hooks through which an application admits and accounts for the
 * traffic that its peer sends for other peers.
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.node.traffic;

import org.jspecify.annotations.NullMarked;
