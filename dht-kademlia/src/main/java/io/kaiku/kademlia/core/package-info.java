/**
 * The key space of the Kademlia DHT (specs kad-dht/README.md). Routing table, lookups and records
 * come with the DHT itself.
 *
 * <p><b>Partly API:</b> {@code Validator}. All other types are internal.
 */
@NullMarked
package io.kaiku.kademlia.core;

import org.jspecify.annotations.NullMarked;
