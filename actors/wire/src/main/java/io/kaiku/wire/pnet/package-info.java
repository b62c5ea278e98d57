/**
 * Private networks, which only peers with a pre-shared key can join (libp2p specs: pnet).
 *
 * <p><b>Partly API:</b> {@code NetworkKey}. All other types are internal.
 */
@NullMarked
package io.kaiku.wire.pnet;

import org.jspecify.annotations.NullMarked;
