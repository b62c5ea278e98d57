@NullMarked
package io.kaiku.lab.bench.store;

import org.jspecify.annotations.NullMarked;
