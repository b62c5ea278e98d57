/** The command {@code kaiku bench cluster}, and its workers, each of which runs many buses. */
@NullMarked
package io.kaiku.lab.bench.cluster;

import org.jspecify.annotations.NullMarked;
