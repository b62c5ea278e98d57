@NullMarked
package io.kaiku.lab.bench.compare;

import org.jspecify.annotations.NullMarked;
