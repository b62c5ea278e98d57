/**
 * The Kademlia DHT.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kademlia.actor;

import org.jspecify.annotations.NullMarked;
