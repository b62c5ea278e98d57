/**
 * Self-healing: the election of standbys that replace dead relays, DHT servers and seeds, and the
 * codec of {@code /kaiku/standby/1.0.0}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.standby.core;

import org.jspecify.annotations.NullMarked;
