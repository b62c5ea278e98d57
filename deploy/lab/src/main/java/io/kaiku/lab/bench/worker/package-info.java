/** What the child processes of all benchmarks share. */
@NullMarked
package io.kaiku.lab.bench.worker;

import org.jspecify.annotations.NullMarked;
