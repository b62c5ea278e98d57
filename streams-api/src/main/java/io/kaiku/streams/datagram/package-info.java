/**
 * Unreliable datagrams between two peers, for data that is useful only while it is fresh.
 *
 * <p><b>Partly API:</b> {@code PeerDatagrams}. All other types are internal.
 */
@NullMarked
package io.kaiku.streams.datagram;

import org.jspecify.annotations.NullMarked;
