/** Statistics that simulations and benchmarks share. */
@NullMarked
package io.kaiku.lab.stats;

import org.jspecify.annotations.NullMarked;
