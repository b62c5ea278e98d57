/**
 * The module that runs the Kademlia DHT in a peer, with one child actor per lookup.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kademlia.actor;

import org.jspecify.annotations.NullMarked;
