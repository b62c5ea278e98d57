/** The commands {@code kaiku bench durable} and {@code table}, and the servers that they start. */
@NullMarked
package io.kaiku.lab.bench.durable;

import org.jspecify.annotations.NullMarked;
