/**
 * The state machines and codecs of AutoNAT v2 and v1 (libp2p specs: autonat).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.autonat.core;

import org.jspecify.annotations.NullMarked;
