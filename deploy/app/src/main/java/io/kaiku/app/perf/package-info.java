/**
 * The {@code kaiku perf} command, the training run for the AOT cache, and the load generators that
 * they share with the benchmarks.
 */
@NullMarked
package io.kaiku.app.perf;

import org.jspecify.annotations.NullMarked;
