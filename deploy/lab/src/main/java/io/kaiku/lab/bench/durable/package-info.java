/** The workers of {@code kaiku bench durable}, and the servers of its rivals. */
@NullMarked
package io.kaiku.lab.bench.durable;

import org.jspecify.annotations.NullMarked;
