/**
 * Finding peers on the local network.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.mdns.actor;

import org.jspecify.annotations.NullMarked;
