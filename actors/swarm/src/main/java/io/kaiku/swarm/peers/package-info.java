/**
 * The peerstore: what is known of other peers, in memory and bounded. Addresses with where they
 * came from and how long they hold, protocols, keys, signed records, and names.
 *
 * <p><b>Partly API:</b> {@code KnownAddress}, {@code PeerInfo}, {@code PeerLabels}, {@code
 * Peerstore}, {@code PeerstoreConfig}, {@code Provenance}, {@code RecordSource}, {@code Software}.
 * All other types are internal.
 */
@NullMarked
package io.kaiku.swarm.peers;

import org.jspecify.annotations.NullMarked;
