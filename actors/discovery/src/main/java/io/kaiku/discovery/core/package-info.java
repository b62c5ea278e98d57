/**
 * The dial policy that mDNS and rendezvous share.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.discovery.core;

import org.jspecify.annotations.NullMarked;
