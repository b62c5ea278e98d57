/** What all benchmark commands share: their options, the comparison loop and the result table. */
@NullMarked
package io.kaiku.lab.bench.compare;

import org.jspecify.annotations.NullMarked;
