@NullMarked
package io.kaiku.lab.bench.process;

import org.jspecify.annotations.NullMarked;
