@NullMarked
package io.kaiku.lab.bench.durable;

import org.jspecify.annotations.NullMarked;
