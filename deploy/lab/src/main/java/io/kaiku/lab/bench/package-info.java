/**
 * The benchmarks of {@code kaiku bench}, which run Kaiku and other implementations in child
 * processes.
 */
@NullMarked
package io.kaiku.lab.bench;

import org.jspecify.annotations.NullMarked;
