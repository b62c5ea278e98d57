@NullMarked
package io.kaiku.lab.bench.soak;

import org.jspecify.annotations.NullMarked;
