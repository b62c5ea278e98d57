/**
 * The processes of {@code kaiku bench cluster}, each of which runs many buses.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.lab.bench.cluster;

import org.jspecify.annotations.NullMarked;
