/** Questions and answers over plain UDP, for what is no libp2p peer: routers and STUN servers. */
@NullMarked
package io.kaiku.traversal.udp;

import org.jspecify.annotations.NullMarked;
