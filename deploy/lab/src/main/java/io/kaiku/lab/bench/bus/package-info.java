/** The workloads of {@code kaiku bench bus}, and its publishers and subscribers for each system. */
@NullMarked
package io.kaiku.lab.bench.bus;

import org.jspecify.annotations.NullMarked;
