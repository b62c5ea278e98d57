/** Keeps simulations within the heap. */
@NullMarked
package io.kaiku.lab.sim.heap;

import org.jspecify.annotations.NullMarked;
