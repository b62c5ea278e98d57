/**
 * Questions and answers over plain UDP, for what is no libp2p peer: routers and STUN servers.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.nat.udp;

import org.jspecify.annotations.NullMarked;
