/**
 * PeerId, keys, Multiaddr, envelopes, varints and the Machine contract. Pure.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel;

import org.jspecify.annotations.NullMarked;
