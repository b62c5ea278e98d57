/**
 * Private networks: who has the key takes part (libp2p specs: pnet).
 *
 * <p><b>Partly API:</b> {@code NetworkKey}. All other types are internal.
 */
@NullMarked
package io.kaiku.wire.pnet;

import org.jspecify.annotations.NullMarked;
