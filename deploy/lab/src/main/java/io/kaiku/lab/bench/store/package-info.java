/**
 * The workers of {@code kaiku bench durable} and {@code table}, with the clients of each system.
 */
@NullMarked
package io.kaiku.lab.bench.store;

import org.jspecify.annotations.NullMarked;
