/** Simulations and benchmarks, which this module adds to the {@code kaiku} command line. */
@NullMarked
package io.kaiku.lab;

import org.jspecify.annotations.NullMarked;
