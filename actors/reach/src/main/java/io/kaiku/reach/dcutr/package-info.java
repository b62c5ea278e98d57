/** Hole punching: from a relayed connection to a direct one (libp2p specs: relay/DCUtR.md). */
@NullMarked
package io.kaiku.reach.dcutr;

import org.jspecify.annotations.NullMarked;
