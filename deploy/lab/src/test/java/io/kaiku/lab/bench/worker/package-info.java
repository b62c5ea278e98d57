@NullMarked
package io.kaiku.lab.bench.worker;

import org.jspecify.annotations.NullMarked;
