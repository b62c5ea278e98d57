/**
 * The state machines, routing table, record store and codec of the Kademlia DHT (libp2p specs,
 * kad-dht/README.md).
 *
 * <p><b>Partly API:</b> {@code Validator}. All other types are internal.
 */
@NullMarked
package io.kaiku.kademlia.core;

import org.jspecify.annotations.NullMarked;
