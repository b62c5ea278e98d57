/** Gossipsub routers in virtual time: scenarios, attacks, and the report. */
@NullMarked
package io.kaiku.app.sim.gossip;

import org.jspecify.annotations.NullMarked;
