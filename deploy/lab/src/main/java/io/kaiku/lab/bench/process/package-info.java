/** The child processes of the benchmarks, with their class paths, files, ports and links. */
@NullMarked
package io.kaiku.lab.bench.process;

import org.jspecify.annotations.NullMarked;
