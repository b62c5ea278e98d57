/**
 * The benchmarks of {@code kaiku bench}, which run Kaiku and other implementations in child
 * processes.
 *
 * <p>A benchmark declares its options and cases, and creates a trial for each system. The package
 * {@code compare} runs the trials and reports their figures. A trial starts workers, and sends them
 * one command per line. This package has the workers' main class, and the benchmarks that can run
 * between closed sites.
 */
@NullMarked
package io.kaiku.lab.bench;

import org.jspecify.annotations.NullMarked;
