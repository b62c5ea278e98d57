@NullMarked
package io.kaiku.lab.bench.bus;

import org.jspecify.annotations.NullMarked;
