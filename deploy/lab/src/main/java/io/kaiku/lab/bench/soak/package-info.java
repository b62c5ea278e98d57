/** The workers of {@code kaiku bench soak}, and the checks of their history and resources. */
@NullMarked
package io.kaiku.lab.bench.soak;

import org.jspecify.annotations.NullMarked;
