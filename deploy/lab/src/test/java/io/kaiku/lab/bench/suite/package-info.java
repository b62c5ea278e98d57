@NullMarked
package io.kaiku.lab.bench.suite;

import org.jspecify.annotations.NullMarked;
