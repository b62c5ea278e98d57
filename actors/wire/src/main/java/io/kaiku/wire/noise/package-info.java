/**
 * The Noise security protocol of libp2p (libp2p specs: noise).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.noise;

import org.jspecify.annotations.NullMarked;
