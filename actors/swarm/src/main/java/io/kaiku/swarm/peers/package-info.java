/**
 * The peerstore: a bounded in-memory store of remote peers' addresses (with their source and
 * expiry), protocols, keys, signed records and labels.
 *
 * <p><b>Partly API:</b> {@code KnownAddress}, {@code PeerInfo}, {@code PeerLabels}, {@code
 * Peerstore}, {@code PeerstoreConfig}, {@code Provenance}, {@code RecordSource}, {@code Software}.
 * All other types are internal.
 */
@NullMarked
package io.kaiku.swarm.peers;

import org.jspecify.annotations.NullMarked;
