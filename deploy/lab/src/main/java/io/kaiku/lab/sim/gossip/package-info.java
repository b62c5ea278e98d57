/** The gossipsub simulation: scenarios, sybil attacks and reports. */
@NullMarked
package io.kaiku.lab.sim.gossip;

import org.jspecify.annotations.NullMarked;
