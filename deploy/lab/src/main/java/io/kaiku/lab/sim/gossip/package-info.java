/** Gossipsub routers in virtual time: scenarios, attacks, and the report. */
@NullMarked
package io.kaiku.lab.sim.gossip;

import org.jspecify.annotations.NullMarked;
