/**
 * Upgrades a raw connection to a secured and multiplexed one (libp2p specs: connections,
 * "Upgrading").
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.upgrade;

import org.jspecify.annotations.NullMarked;
