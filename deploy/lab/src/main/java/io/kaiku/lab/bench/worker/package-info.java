/** What the workers of all benchmarks share: their loop, their events, and the checks of these. */
@NullMarked
package io.kaiku.lab.bench.worker;

import org.jspecify.annotations.NullMarked;
