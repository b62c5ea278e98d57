/**
 * Meeting strangers at a peer that both know.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.rendezvous.actor;

import org.jspecify.annotations.NullMarked;
