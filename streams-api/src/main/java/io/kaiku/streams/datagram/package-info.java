/**
 * Datagrams: messages to a peer that may get lost, for what is only worth anything while it is new.
 *
 * <p><b>Partly API:</b> {@code PeerDatagrams}. All other types are internal.
 */
@NullMarked
package io.kaiku.streams.datagram;

import org.jspecify.annotations.NullMarked;
