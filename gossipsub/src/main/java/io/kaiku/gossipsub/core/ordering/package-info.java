/**
 * Event streams: per-publisher numbering, in-order delivery, gap repair, and plain copies for peers
 * without streams. {@link io.kaiku.gossipsub.core.ordering.StreamDelivery} is the entry point. Pure
 * code; it reaches the router only through {@link io.kaiku.gossipsub.core.ordering.RouterView}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.gossipsub.core.ordering;

import org.jspecify.annotations.NullMarked;
