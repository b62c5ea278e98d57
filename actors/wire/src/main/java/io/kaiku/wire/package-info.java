/**
 * The libp2p wire protocols as state machines without I/O: multistream-select, Noise and Yamux.
 *
 * <p>This package contains their shared interfaces. The {@code upgrade} package uses them to turn a
 * raw connection into a secured and multiplexed one.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire;

import org.jspecify.annotations.NullMarked;
