/**
 * Peer IDs, keys and signatures (libp2p specs: peer-ids).
 *
 * <p><b>Partly API:</b> {@code Identity}, {@code KeyType}, {@code PeerId}, {@code PublicKey}. All
 * other types are internal.
 */
@NullMarked
package io.kaiku.kernel.id;

import org.jspecify.annotations.NullMarked;
