/** A plain Netty contender, which shows the throughput that the hardware allows without libp2p. */
@NullMarked
package io.kaiku.lab.bench.floor;

import org.jspecify.annotations.NullMarked;
