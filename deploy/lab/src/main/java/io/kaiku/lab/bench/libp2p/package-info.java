/** The benchmarks of substreams, connections, gossipsub and the DHT, and their worker. */
@NullMarked
package io.kaiku.lab.bench.libp2p;

import org.jspecify.annotations.NullMarked;
